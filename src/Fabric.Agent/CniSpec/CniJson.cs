using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>Thrown when a JSON member is invalid. It is caught inside this folder and becomes the text of a CNI error.</summary>
public sealed class CniJsonException(string key, string? value, string rule)
    : Exception($"{key} = {value ?? "nothing"} must be {rule}")
{
    public string Key { get; } = key;

    /// <summary>The member's raw text; null if it is missing.</summary>
    public string? Value { get; } = value;

    public string Rule { get; } = rule;
}

/// <summary>Reads members of a JSON object strictly; null stands for a missing member, as in Go's encoding/json.</summary>
/// <remarks>In every method <c>path</c> goes in front of the member's name in messages.</remarks>
public static class CniJson
{
    /// <summary>The member, or null if it is missing or null.</summary>
    public static JsonElement? Member(JsonElement json, string name) =>
        json.TryGetProperty(name, out var member) && member.ValueKind != JsonValueKind.Null ? member : null;

    public static JsonElement? Object(JsonElement json, string name, string path = "") =>
        Member(json, name) is not { } member ? null
        : member.ValueKind == JsonValueKind.Object ? member
        : throw Invalid(path + name, member, "an object");

    public static IEnumerable<JsonElement> Array(JsonElement json, string name, string path = "") =>
        Member(json, name) is not { } member ? []
        : member.ValueKind == JsonValueKind.Array ? member.EnumerateArray()
        : throw Invalid(path + name, member, "a list");

    public static string String(JsonElement json, string name, string path = "") =>
        Member(json, name) is not { } member ? "" : Text(member, path + name);

    public static string Text(JsonElement member, string key) => member.ValueKind == JsonValueKind.String
        ? member.GetString()!
        : throw Invalid(key, member, "a string");

    public static ImmutableArray<string> Strings(JsonElement json, string name, string path = "") =>
        [.. Array(json, name, path).Select(item => Text(item, path + name))];

    /// <summary>False if missing.</summary>
    public static bool Bool(JsonElement json, string name) => Member(json, name) is { } member
        && (member.ValueKind is JsonValueKind.True or JsonValueKind.False ? member.GetBoolean() : throw Invalid(name, member, "true or false"));

    /// <summary>An integer between the bounds, or null if missing.</summary>
    public static int? Int(JsonElement json, string name, int min, int max, string path = "")
    {
        if (Member(json, name) is not { } member)
            return null;
        return member.ValueKind == JsonValueKind.Number && member.TryGetInt32(out var value) && value >= min && value <= max
            ? value
            : throw Invalid(path + name, member, FormattableString.Invariant($"an integer from {min} to {max}"));
    }

    /// <summary>A syntax error with a 1-based position, as in editors. The library counts from 0, and adds advice that is meant for programmers.</summary>
    public static string SyntaxFault(JsonException e)
    {
        var message = e.Message.Split(" LineNumber:")[0]
            .Replace(" which is not supported in this mode. Change the reader options", "", StringComparison.Ordinal);
        return e is { LineNumber: { } line, BytePositionInLine: { } column } ? $"line {line + 1}, column {column + 1}: {message}" : message;
    }

    public static CniJsonException Invalid(string key, JsonElement value, string rule) => new(key, value.GetRawText(), rule);

    public static CniDns Dns(JsonElement json, string path) => Object(json, "dns", path) is not { } dns
        ? CniDns.Empty
        : new CniDns(
            Strings(dns, "nameservers", path + "dns."),
            String(dns, "domain", path + "dns."),
            Strings(dns, "search", path + "dns."),
            Strings(dns, "options", path + "dns."));
}
