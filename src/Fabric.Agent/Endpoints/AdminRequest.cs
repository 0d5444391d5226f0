using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;
using Microsoft.AspNetCore.Http;

namespace Fabric.Agent.Endpoints;

/// <summary>One request to the admin socket.</summary>
/// <param name="Aborted">Cancelled when the client disconnects or the agent stops.</param>
public sealed record AdminRequest(HttpContext Context, CancellationToken Aborted)
{
    public IQueryCollection Query => Context.Request.Query;

    /// <summary>A parameter's value; null if it is missing, empty or repeated.</summary>
    public string? this[string name] => Query[name] is [{ Length: > 0 } text] ? text : null;

    /// <returns>Null if the parameter is missing.</returns>
    /// <exception cref="AdminException">Its value is not a time.</exception>
    public DateTimeOffset? TimeOf(string name, DateTimeOffset now) => this[name] is not { } text ? null
        : EventBound.TryParse(text, now, out var bound) && bound.Time is { } parsed ? parsed
        : throw new AdminException(400, $"'{text}' is not a time", name, text, "a time, as for /v1/events");

    /// <exception cref="AdminException">The request has another parameter.</exception>
    public void AllowOnly(params ImmutableArray<string> allowed)
    {
        if (Query.FirstOrDefault(q => !allowed.Contains(q.Key)) is not { Key: { } name } extra)
            return;
        var message = allowed.Length > 1 ? $"there is no parameter '{name}'; there are {string.Join(", ", allowed)}"
            : $"{Context.Request.Path.Value} takes {(allowed is [var only] ? $"only '{only}'" : "no parameters")}; remove '{name}'";
        throw new AdminException(400, message, name, extra.Value.ToString(), allowed);
    }

    /// <summary>Writes a value as one line of JSON, and flushes it.</summary>
    public async Task WriteAsync<T>(T value, JsonTypeInfo<T> json)
    {
        await JsonSerializer.SerializeAsync(Context.Response.BodyWriter, value, json, Aborted);
        await Context.Response.BodyWriter.WriteAsync("\n"u8.ToArray(), Aborted);
    }
}

/// <summary>Thrown to refuse an admin request with an HTTP status.</summary>
public sealed class AdminException(int status, AdminError error) : Exception(error.Error)
{
    public AdminException(int status, string message, string? parameter = null, string? value = null, params ImmutableArray<string> allowed)
        : this(status, new AdminError(message, parameter, value, allowed))
    {
    }

    public int Status { get; } = status;

    public AdminError Error { get; } = error;
}
