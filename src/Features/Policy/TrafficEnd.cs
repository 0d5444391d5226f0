using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The source or target of a flow, with the names that it had at the time.</summary>
/// <param name="Address">The IP address. 0.0.0.0 or :: stands for all external addresses beyond a node's recording limit.</param>
/// <param name="Node">The node itself, or the pod's node.</param>
public sealed record TrafficEnd(IpAddress Address, TrafficEndKind Kind, NodeName? Node = null)
{
    [Redact(Sensitive.Namespace)]
    public string? Namespace { get; init; }

    [Redact(Sensitive.Pod)]
    public string? Pod { get; init; }

    /// <summary>The name of the pod's Deployment, StatefulSet, DaemonSet, Job or CronJob; otherwise the pod's own.</summary>
    [Redact(Sensitive.Label)]
    public string? Workload { get; init; }

    /// <summary>The labels that identify the workload, as a selector: <c>app=web,component=api</c>.</summary>
    [Redact(Sensitive.Selector)]
    public string? Labels { get; init; }

    /// <summary>The Pod's creation time, if it is known. It tells the pods of two namespaces with one name apart.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? Created { get; init; }

    /// <summary>For a target, the name that the source had resolved to its address, or to its Service's.</summary>
    [Redact(Sensitive.Domain)]
    public string? Domain { get; init; }

    /// <summary>Other names that resolved to the same address, comma-separated. A packet does not show which name was used.</summary>
    [Redact(Sensitive.Domain)]
    public string? OtherDomains { get; init; }

    /// <summary>The other names in the CNAME chains of these DNS responses, comma-separated.</summary>
    [Redact(Sensitive.Domain)]
    public string? Aliases { get; init; }

    /// <summary>The names that a rule can match.</summary>
    [JsonIgnore]
    public IEnumerable<string> Domains => QueriedNames.Concat(Aliases?.Split(',') ?? []);

    /// <summary>The names in the source's DNS queries.</summary>
    [JsonIgnore]
    public IEnumerable<string> QueriedNames => Domain is null ? [] : [Domain, .. OtherDomains?.Split(',') ?? []];

    /// <summary>True for a pod whose name the recording node could not find out.</summary>
    [JsonIgnore]
    public bool IsUnnamed => Kind == TrafficEndKind.Pod && Pod is null;

    [JsonIgnore]
    public string WorkloadName => Workload is null ? ToString() : $"{Namespace}/{Workload}";

    /// <summary>Copies the domain names from another record: only the source's node knows them, and only the target's node knows the pod.</summary>
    public TrafficEnd WithDomainsOf(TrafficEnd other) =>
        other.Domain is null ? this : this with { Domain = other.Domain, OtherDomains = other.OtherDomains, Aliases = other.Aliases };

    public override string ToString() => Pod is not null ? $"{Namespace}/{Pod}"
        : Kind == TrafficEndKind.Node ? $"node {Node}"
        : Domain ?? (Address.Bits == 0 ? "other addresses" : $"{Address}");
}

[JsonConverter(typeof(JsonStringEnumConverter<TrafficEndKind>))]
public enum TrafficEndKind
{
    [JsonStringEnumMemberName("external")]
    External,

    [JsonStringEnumMemberName("pod")]
    Pod,

    [JsonStringEnumMemberName("node")]
    Node,
}
