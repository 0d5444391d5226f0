using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A rule of a policy, as a node applies it to its pods.</summary>
/// <param name="Id">1 or more. It appears in flows and conntrack labels, so a rule keeps it for its lifetime, even across restarts.</param>
/// <param name="Part">The rule's position in its object: <c>ingress[0]</c>. One rule of the object may compile to several of these.</param>
/// <param name="Order">Within the tier, the lowest matching order decides. In <see cref="PolicyTier.NetworkPolicy"/>, it is -1 for Deny and else 0.</param>
/// <param name="Network">The virtual network of a MultiNetworkPolicy; null: the default network.</param>
/// <param name="Peers">The sets of peer addresses, any of which may match; null: all peers.</param>
/// <param name="Ports">The destination's ports, any of which may match; null: every port of every protocol.</param>
/// <param name="HasNamedPorts">The destination port is a named port: <see cref="AppliedRule.Port"/> or <see cref="PolicyPeer.Port"/> has its number.</param>
public sealed record PolicyRule(
    uint Id,
    PolicyRef Policy,
    string Part,
    PolicyDirection Direction,
    PolicyTier Tier,
    int Order,
    PolicyAction Action,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkName? Network = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] [property: Redact(Sensitive.Selector)] ImmutableArray<string>? Peers = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<PortRange>? Ports = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault), JsonPropertyName("hasPortsOfPods")] bool HasNamedPorts = false)
{
    /// <summary>Whether to log the packets that the rule denies.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool LogsDrops { get; init; }

    /// <summary>The <see cref="DomainPattern"/> that is its only peer; null for any other rule. A rule with a domain has empty <see cref="Peers"/>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    [Redact(Sensitive.Domain)]
    public string? Domain { get; init; }

    /// <summary>
    /// With a <see cref="Domain"/>: the number that conntrack stores in place of the id. All rules with the same domain share it, so a connection stays
    /// allowed while any of them applies. No other domain has it.
    /// </summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public uint DomainLabel { get; init; }

    /// <summary>Whether it matches all peers and ports, except that an ingress rule may be limited to one named port of each pod.</summary>
    [JsonIgnore]
    public bool MatchesAll => Peers is null && Ports is null;

    /// <summary>Whether it has one of the <see cref="OutsideSets"/> as a peer.</summary>
    [JsonIgnore]
    public bool HasOutsidePeers => Peers?.Any(OutsideSets.IsOutside) == true;

    /// <summary>All sets that decide whether it matches a peer.</summary>
    [JsonIgnore]
    public ImmutableArray<string> UsedSets => HasOutsidePeers ? [.. Peers!.Value, OutsideSets.Nodes] : Peers ?? [];

    // ImmutableArray compares by reference, but this record needs value equality.
    public bool Equals(PolicyRule? other) => other is not null && (LogsDrops, Domain, DomainLabel) == (other.LogsDrops, other.Domain, other.DomainLabel)
        && (Id, Policy, Part, Direction, Tier, Order, Action) == (other.Id, other.Policy, other.Part, other.Direction, other.Tier, other.Order, other.Action)
        && (Network, HasNamedPorts, Peers is null, Ports is null) == (other.Network, other.HasNamedPorts, other.Peers is null, other.Ports is null)
        && (Peers ?? []).SequenceEqual(other.Peers ?? []) && (Ports ?? []).SequenceEqual(other.Ports ?? []);

    public override int GetHashCode() => HashCode.Combine(Id, Policy, Part);

    public override string ToString() => $"{Policy}, {Part}";
}

/// <summary>The direction of the traffic that a rule applies to.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PolicyDirection>))]
public enum PolicyDirection
{
    /// <summary>Connections to the selected pods.</summary>
    [JsonStringEnumMemberName("ingress")]
    Ingress,

    /// <summary>Connections that the selected pods initiate.</summary>
    [JsonStringEnumMemberName("egress")]
    Egress,
}

/// <summary>The tiers, in evaluation order.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PolicyTier>))]
public enum PolicyTier
{
    /// <summary>ClusterNetworkPolicies that no namespace can overrule.</summary>
    [JsonStringEnumMemberName("admin")]
    Admin,

    /// <summary>NetworkPolicies and TrafficPolicies. If they isolate a pod, traffic that none of them allows is dropped.</summary>
    [JsonStringEnumMemberName("networkPolicy")]
    NetworkPolicy,

    /// <summary>ClusterNetworkPolicies for pods that no NetworkPolicy isolates.</summary>
    [JsonStringEnumMemberName("baseline")]
    Baseline,
}

[JsonConverter(typeof(JsonStringEnumConverter<PolicyAction>))]
public enum PolicyAction
{
    [JsonStringEnumMemberName("accept")]
    Accept,

    [JsonStringEnumMemberName("deny")]
    Deny,

    /// <summary>Leaves the decision to the next tier.</summary>
    [JsonStringEnumMemberName("pass")]
    Pass,
}
