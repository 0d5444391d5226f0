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
