using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>What policies mean for one pod of the node. A pod that no policy selects has none.</summary>
/// <param name="Network">The virtual network whose interfaces this is about; null: the default network.</param>
/// <param name="IsClosed">
/// What selects the pod is not known yet, so nobody but its own node reaches it, and it reaches nobody else.
/// </param>
/// <param name="IsIngressIsolated">A NetworkPolicy selects it for ingress: what no rule allows is dropped.</param>
public sealed record PodPolicies(
    [property: Redact(Sensitive.Namespace)] string Namespace,
    [property: Redact(Sensitive.Pod)] string Name,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkName? Network,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsClosed,
    bool IsIngressIsolated,
    bool IsEgressIsolated,
    ImmutableArray<AppliedRule> Rules)
{
    /// <summary>The NetworkPolicies that isolate it for ingress, also those without a rule; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PolicyRef>? IngressPolicies { get; init; }

    /// <summary>The same for egress.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PolicyRef>? EgressPolicies { get; init; }

    /// <summary>Whether to log what is dropped because no rule allows it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool LogsDrops { get; init; }

    /// <summary><c>namespace/name</c>, and <c>@network</c> on a virtual network.</summary>
    [JsonIgnore]
    public string Key => KeyOf(Namespace, Name, Network);

    public static string KeyOf(string ns, string name, NetworkName? network) => network is { } other ? $"{ns}/{name}@{other}" : $"{ns}/{name}";

    // An ImmutableArray compares by reference, and this is a value.
    public bool Equals(PodPolicies? other) => other is not null
        && (Key, IsClosed, IsIngressIsolated, IsEgressIsolated, LogsDrops)
            == (other.Key, other.IsClosed, other.IsIngressIsolated, other.IsEgressIsolated, other.LogsDrops)
        && Rules.SequenceEqual(other.Rules)
        && (IngressPolicies ?? []).SequenceEqual(other.IngressPolicies ?? []) && (EgressPolicies ?? []).SequenceEqual(other.EgressPolicies ?? []);

    public override int GetHashCode() => HashCode.Combine(Namespace, Name, Network, Rules.Length);
}

/// <summary>A rule that judges a pod's traffic.</summary>
/// <param name="Port">The pod's own port that an ingress rule names; null if the rule names none.</param>
public readonly record struct AppliedRule(
    uint Rule, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] PortRange? Port = null);
