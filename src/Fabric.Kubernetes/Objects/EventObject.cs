using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>An Event (core/v1).</summary>
/// <param name="Type">Normal or Warning.</param>
/// <param name="Reason">One word in CamelCase.</param>
/// <param name="FirstTimestamp">Null in Events from components that set eventTime instead.</param>
public sealed record EventObject(
    ObjectMeta Metadata,
    InvolvedObject InvolvedObject,
    string Reason,
    string Message,
    string Type,
    EventSource Source,
    DateTimeOffset? FirstTimestamp,
    DateTimeOffset? LastTimestamp,
    int Count,
    string ReportingComponent,
    string ReportingInstance) : IApiObject
{
    /// <summary>The API's limit for a note.</summary>
    private const int MaxCharacters = 1024;

    /// <summary>Always in the form of <see cref="FormatMessage"/>.</summary>
    public string Message { get; init => field = FormatMessage(value); } = FormatMessage(Message);

    public static ResourceKind<EventObject> Resource { get; } =
        new("", "v1", "Event", "events", IsNamespaced: true, KubernetesJson.Default.EventObject);

    /// <summary>Escapes a message, because kubectl prints it and it may quote a tenant, and truncates it.</summary>
    public static string FormatMessage(string? text) =>
        (Printable.Escape(text) ?? "") is var line && line.Length <= MaxCharacters ? line : line[..(MaxCharacters - 1)] + "…";
}

/// <summary>What an event is about.</summary>
public sealed record InvolvedObject(
    string ApiVersion, string Kind, string Name, string? Namespace = null, string? Uid = null, string? ResourceVersion = null);

public sealed record EventSource(string Component, string? Host = null);
