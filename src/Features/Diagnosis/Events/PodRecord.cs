using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>The recorded fields of one of a node's Pods, from the time at which the node saw them.</summary>
public sealed record PodRecord(DateTimeOffset At, [property: Redact(Sensitive.Namespace)] string Namespace, [property: Redact(Sensitive.Pod)] string Name)
{
    public bool IsUnready { get; init; }

    public bool IsTerminating { get; init; }

    /// <summary>Whether it was deleted, or its containers have ended for good.</summary>
    public bool IsGone { get; init; }

    /// <summary>The restarts of all its containers.</summary>
    public int Restarts { get; init; }

    /// <summary>The latest end of one of its containers.</summary>
    public ContainerExit? LastExit { get; init; }

    /// <summary>Why it or a container does not run, such as <c>CrashLoopBackOff</c> or <c>Evicted</c>.</summary>
    [Redact(Sensitive.Identifier)]
    public string? Problem { get; init; }

    /// <summary>Null for a pod with a network of its own.</summary>
    public HostNetworkUse? HostNetwork { get; init; }

    /// <summary>Null for the default, ClusterFirst.</summary>
    [Redact(Sensitive.Identifier)]
    public string? DnsPolicy { get; init; }

    [Redact(Sensitive.Name)]
    public string? RuntimeClass { get; init; }

    /// <summary>The readiness probe of a container that runs and is not ready.</summary>
    public ReadinessProbe? UnpassedProbe { get; init; }

    /// <summary>Null if its spec says nothing about names.</summary>
    public NameSettings? Names { get; init; }

    [JsonIgnore]
    public string Key => $"{Namespace}/{Name}";
}

/// <param name="Reason">As the kubelet gives it, such as <c>OOMKilled</c>.</param>
public sealed record ContainerExit(
    DateTimeOffset At, [property: Redact(Sensitive.Label)] string Container, [property: Redact(Sensitive.Identifier)] string Reason, int Code)
{
    public const string OutOfMemory = "OOMKilled";
}

/// <param name="Ports">Its containers' declared ports, separated by commas.</param>
public sealed record HostNetworkUse([property: Redact(Sensitive.Identifier)] string Ports);

/// <param name="Port">Null for a probe that runs a command or uses gRPC.</param>
/// <param name="Path">Null unless it is an HTTP probe.</param>
public sealed record ReadinessProbe([property: Redact(Sensitive.Label)] string Container, [property: Redact(Sensitive.Port)] string? Port, string? Path);

/// <summary>What a Pod's spec says about how it resolves and reaches names. Lists are separated by commas, so that records compare by value.</summary>
public sealed record NameSettings
{
    /// <summary>As <c>NAME=ADDRESS</c>.</summary>
    public string? HostAliases { get; init; }

    public string? Nameservers { get; init; }

    [Redact(Sensitive.Domain)]
    public string? Searches { get; init; }

    public int? Ndots { get; init; }

    /// <summary>The host of HTTP_PROXY or its like. The URL's credentials are not recorded.</summary>
    [Redact(Sensitive.Domain)]
    public string? ProxyHost { get; init; }

    public ushort ProxyPort { get; init; }

    [Redact(Sensitive.Domain)]
    public string? NoProxy { get; init; }

    public static string[] Split(string? list) => list?.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries) ?? [];
}
