using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary><c>/v1/policies</c>: what the cluster's policies mean for this node's pods. It has only pods that a policy selects, and their rules.</summary>
/// <param name="Sets">Who is behind the rules' <see cref="PolicyRuleEntry.Peers"/>, by name.</param>
/// <param name="Faults">What is wrong with policies now, so that a part of them is not applied; empty for a past moment.</param>
/// <param name="Conditions">Why the answer may be behind the cluster's policies, one sentence each; empty for a past moment.</param>
public sealed record PoliciesAnswer(
    DateTimeOffset At,
    NodeName Node,
    ImmutableArray<SelectedPodEntry> Pods,
    ImmutableArray<PolicyRuleEntry> Rules,
    ImmutableArray<PeerSetEntry> Sets,
    ImmutableArray<PolicyFaultEntry> Faults,
    ImmutableArray<string> Conditions,
    AsOfAnswer? AsOf = null) : IMomentAnswer
{
    /// <summary>The policies in audit mode that select pods here; empty for a past moment.</summary>
    public ImmutableArray<PolicyRef> Audited
    {
        get;
        // Answers of earlier agents lack it.
        init => field = value.IsDefault ? [] : value;
    } = [];
}

/// <summary>A pod that a policy selects, or whose policies are not known yet.</summary>
/// <param name="Network">The virtual network whose interfaces this is about; null: the default network.</param>
/// <param name="Closed">What selects the pod is not known yet, so only its own node reaches it, and it reaches nobody else.</param>
/// <param name="IngressIsolated">What no rule allows to the pod is dropped.</param>
/// <param name="EgressIsolated">What no rule allows from the pod is dropped.</param>
public sealed record SelectedPodEntry(
    string Namespace,
    string Name,
    NetworkName? Network,
    bool Closed,
    bool IngressIsolated,
    bool EgressIsolated,
    ImmutableArray<AppliedRuleEntry> Rules)
{
    /// <summary>The NetworkPolicies that isolate it for ingress, also those without a rule.</summary>
    public ImmutableArray<PolicyRef> IngressPolicies { get; init; } = [];

    /// <summary>The same for egress.</summary>
    public ImmutableArray<PolicyRef> EgressPolicies { get; init; } = [];

    /// <summary>
    /// Packets of connections to the pod that were dropped because no rule allows them, or because it is closed, since its flows were made; null where it
    /// is neither isolated nor closed, on a bridge that is not Fabric's, for a past moment, and while the switch is away. What a rule denies is in
    /// <see cref="PolicyRuleEntry.Packets"/>.
    /// </summary>
    public long? IngressDropped { get; init; }

    public long? IngressDroppedBytes { get; init; }

    /// <summary>The same for connections that the pod begins.</summary>
    public long? EgressDropped { get; init; }

    public long? EgressDroppedBytes { get; init; }

    /// <summary><c>namespace/name</c>, and <c>@network</c> on a virtual network.</summary>
    [JsonIgnore]
    public string Key => PodPolicies.KeyOf(Namespace, Name, Network);
}

/// <summary>A rule that judges a pod's traffic.</summary>
/// <param name="Id">That of the <see cref="PolicyRuleEntry"/>.</param>
/// <param name="Port">The pod's own port that an ingress rule names; null if the rule names none.</param>
public sealed record AppliedRuleEntry(uint Id, PortRange? Port);

/// <summary>One rule, as <see cref="PolicyRule"/> describes it.</summary>
/// <param name="Part">Where the rule stands in its object: <c>ingress[0]</c>.</param>
/// <param name="Peers">Names of <see cref="PeerSetEntry"/>, any of which may match; null: everyone.</param>
/// <param name="Ports">The destination's ports, any of which may match; null: every port.</param>
/// <param name="PortsOfPods">The destination's port is a named one, whose number pod or peer have.</param>
/// <param name="Packets">What Open vSwitch has counted on the rule since its flows were made; null for a past moment, or while the switch is away.</param>
public sealed record PolicyRuleEntry(
    uint Id,
    PolicyRef Policy,
    string Part,
    PolicyDirection Direction,
    PolicyTier Tier,
    int Order,
    PolicyAction Action,
    NetworkName? Network,
    ImmutableArray<string>? Peers,
    ImmutableArray<PortRange>? Ports,
    bool PortsOfPods,
    long? Packets,
    long? Bytes);

/// <summary>A set of addresses that rules name.</summary>
/// <param name="Name">It says who is in it: <c>pods app=web in namespace shop</c>.</param>
public sealed record PeerSetEntry(string Name, ImmutableArray<PolicyPeer> Members);

/// <summary>A field of a policy that is invalid or not supported.</summary>
/// <param name="Value">As it stands in the object.</param>
public sealed record PolicyFaultEntry(PolicyRef Policy, string Field, string Value, string Message);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(PoliciesAnswer))]
[JsonSerializable(typeof(PolicyPeersLine))]
[JsonSerializable(typeof(ConnectionsAnswer))]
[JsonSerializable(typeof(PolicyTestAnswer))]
[JsonSerializable(typeof(TracedPolicy))]
public sealed partial class PolicyAnswerJson : JsonSerializerContext;
