using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary><c>/v1/policies</c>: the policies that apply to this node's pods. Lists only the pods that a policy selects, and closed pods.</summary>
/// <param name="Sets">The members of the rules' <see cref="PolicyRuleEntry.Peers"/>, by name.</param>
/// <param name="Faults">Current errors in policies that keep parts of them from being applied; empty for a past moment.</param>
/// <param name="Conditions">Why the result may lag behind the cluster's policies, one sentence each; empty for a past moment.</param>
public sealed record PoliciesResult(
    DateTimeOffset At,
    NodeName Node,
    ImmutableArray<SelectedPodEntry> Pods,
    ImmutableArray<PolicyRuleEntry> Rules,
    ImmutableArray<PeerSetEntry> Sets,
    ImmutableArray<PolicyFaultEntry> Faults,
    ImmutableArray<string> Conditions,
    AsOfInfo? AsOf = null) : IPointInTimeResult
{
    /// <summary>The policies in audit mode that select pods here; empty for a past moment.</summary>
    public ImmutableArray<PolicyRef> Audited { get; init; } = [];
}

/// <summary>A pod that a policy selects, or whose policies are not known yet.</summary>
/// <param name="Network">The virtual network whose interfaces this is about; null: the default network.</param>
/// <param name="Closed">The pod's policies are not known yet, so only its own node can reach it.</param>
/// <param name="IngressIsolated">Traffic to the pod is dropped unless a rule allows it.</param>
/// <param name="EgressIsolated">Traffic from the pod is dropped unless a rule allows it.</param>
public sealed record SelectedPodEntry(
    string Namespace,
    string Name,
    NetworkName? Network,
    bool Closed,
    bool IngressIsolated,
    bool EgressIsolated,
    ImmutableArray<AppliedRuleEntry> Rules)
{
    /// <inheritdoc cref="TrafficEnd.Created"/>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? Created { get; init; }

    /// <summary>It is closed because its Pod was deleted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Deleted { get; init; }

    [JsonIgnore]
    public string WhyClosed => Deleted ? "its Pod was deleted" : "the policies that select it are not known yet";

    /// <summary>The pod has no interface on the node yet, or none any more.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool Detached { get; init; }

    /// <summary>The NetworkPolicies that isolate it for ingress, including those without rules.</summary>
    public ImmutableArray<PolicyRef> IngressPolicies { get; init; } = [];

    /// <summary>The same for egress.</summary>
    public ImmutableArray<PolicyRef> EgressPolicies { get; init; } = [];

    /// <summary>
    /// Packets of connections to the pod that were dropped since its flows were installed, because no rule allows them or the pod is closed. Null if the
    /// pod is neither isolated nor closed, on a bridge that Fabric does not manage, for a past moment, and while Open vSwitch is down. Packets that a rule
    /// denies are counted in <see cref="PolicyRuleEntry.Packets"/>.
    /// </summary>
    public long? IngressDropped { get; init; }

    public long? IngressDroppedBytes { get; init; }

    /// <summary>The same for connections that the pod initiates.</summary>
    public long? EgressDropped { get; init; }

    public long? EgressDroppedBytes { get; init; }

    /// <summary><c>namespace/name</c>, and <c>@network</c> on a virtual network.</summary>
    [JsonIgnore]
    public string Key => PodPolicies.KeyOf(Namespace, Name, Network);
}

/// <summary>A rule that applies to a pod's traffic.</summary>
/// <param name="Id">The id of the <see cref="PolicyRuleEntry"/>.</param>
/// <param name="Port">What an ingress rule's named port resolves to in this pod; null if the rule has no named port.</param>
public sealed record AppliedRuleEntry(uint Id, PortRange? Port);

/// <summary>One rule, as <see cref="PolicyRule"/> describes it.</summary>
/// <param name="Part">The rule's position in its object: <c>ingress[0]</c>.</param>
/// <param name="Peers">Names of <see cref="PeerSetEntry"/>, any of which may match; null: everyone.</param>
/// <param name="Ports">The destination's ports, any of which may match; null: every port.</param>
/// <param name="HasNamedPorts">The destination port is a named port, whose number comes from the pod or the peer.</param>
/// <param name="Packets">The rule's packet count since its flows were installed; null for a past moment, or while Open vSwitch is down.</param>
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
    [property: JsonPropertyName("portsOfPods")] bool HasNamedPorts,
    long? Packets,
    long? Bytes)
{
    /// <summary>The domain name that is the rule's only peer; null for any other rule.</summary>
    [Redact(Sensitive.Domain)]
    public string? Domain { get; init; }
}

/// <summary>A set of addresses that rules name.</summary>
/// <param name="Name">Describes the members: <c>pods app=web in namespace shop</c>.</param>
public sealed record PeerSetEntry(string Name, ImmutableArray<PolicyPeer> Members);

/// <summary>A field of a policy that is invalid or not supported.</summary>
/// <param name="Value">The value as written in the object.</param>
/// <param name="Created">The policy's creation time, if it is known.</param>
public sealed record PolicyFaultEntry(
    PolicyRef Policy, string Field, string Value, string Message,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] DateTimeOffset? Created = null);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(PoliciesResult))]
[JsonSerializable(typeof(PolicyPeersLine))]
[JsonSerializable(typeof(ConnectionsResult))]
[JsonSerializable(typeof(TracedPolicy))]
public sealed partial class PolicyResultJson : JsonSerializerContext;
