using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The policies that apply to one pod of the node. A pod that no policy selects has no such record.</summary>
/// <param name="Network">The virtual network whose interfaces this is about; null: the default network.</param>
/// <param name="AwaitsPolicies">The pod's policies are not known yet, so only its own node can reach it.</param>
/// <param name="IsIngressIsolated">A NetworkPolicy selects it for ingress, so traffic that no rule allows is dropped.</param>
public sealed record PodPolicies(
    [property: Redact(Sensitive.Namespace)] string Namespace,
    [property: Redact(Sensitive.Pod)] string Name,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkName? Network,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault), JsonPropertyName("isClosed")] bool AwaitsPolicies,
    bool IsIngressIsolated,
    bool IsEgressIsolated,
    ImmutableArray<AppliedRule> Rules)
{
    /// <summary>The NetworkPolicies that isolate it for ingress, including those without rules; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PolicyRef>? IngressPolicies { get; init; }

    /// <summary>The same for egress.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PolicyRef>? EgressPolicies { get; init; }

    /// <summary>Its policies that exceed their namespace's budget, and so allow nothing; null: none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<PolicyRef>? OverBudgetPolicies { get; init; }

    /// <summary>It is closed because its Pod was deleted. The journal has that in <see cref="PolicyState.DeletedPods"/>.</summary>
    [JsonIgnore]
    public bool IsDeleted { get; init; }

    /// <summary>Whether to log packets that are dropped because no rule allows them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool LogsDrops { get; init; }

    /// <summary>Whether a policy in audit mode has domain names for it, which are not among <see cref="Rules"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool HasAuditedDomains { get; init; }

    /// <summary><c>namespace/name</c>, and <c>@network</c> on a virtual network.</summary>
    [JsonIgnore]
    public string Key => KeyOf(Namespace, Name, Network);

    public static string KeyOf(string ns, string name, NetworkName? network) => network is { } other ? $"{ns}/{name}@{other}" : $"{ns}/{name}";

    /// <summary>A pod that only its own node can reach.</summary>
    public static PodPolicies Closed(string ns, string name, NetworkName? network) =>
        new(ns, name, network, AwaitsPolicies: true, IsIngressIsolated: true, IsEgressIsolated: true, []);

    // ImmutableArray compares by reference, but this record needs value equality.
    public bool Equals(PodPolicies? other) => other is not null
        && (Key, AwaitsPolicies, IsIngressIsolated, IsEgressIsolated, LogsDrops, HasAuditedDomains)
            == (other.Key, other.AwaitsPolicies, other.IsIngressIsolated, other.IsEgressIsolated, other.LogsDrops, other.HasAuditedDomains)
        && Rules.SequenceEqual(other.Rules) && (OverBudgetPolicies ?? []).SequenceEqual(other.OverBudgetPolicies ?? [])
        && (IngressPolicies ?? []).SequenceEqual(other.IngressPolicies ?? []) && (EgressPolicies ?? []).SequenceEqual(other.EgressPolicies ?? []);

    public override int GetHashCode() => HashCode.Combine(Namespace, Name, Network, Rules.Length);
}

/// <summary>A rule that applies to a pod's traffic, by its id.</summary>
/// <param name="Port">What an ingress rule's named port resolves to in this pod; null if the rule has no named port.</param>
public readonly record struct AppliedRule(
    uint Rule, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] PortRange? Port = null);
