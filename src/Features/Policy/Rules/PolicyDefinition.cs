using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>One policy, read and checked. What could not be read is in <see cref="Problems"/>, and everything else holds.</summary>
public sealed record PolicyDefinition
{
    public required PolicyRef Ref { get; init; }

    public PolicyTier Tier { get; init; } = PolicyTier.NetworkPolicy;

    /// <summary>Of a ClusterNetworkPolicy: 0 to 1000, the smallest first.</summary>
    public int Priority { get; init; }

    /// <summary>The pods whose traffic it judges; null: none, because it can't be read which.</summary>
    public PodScope? Subject { get; init; }

    public bool IsolatesIngress { get; init; }

    public bool IsolatesEgress { get; init; }

    public ImmutableArray<RuleDefinition> Rules { get; init; } = [];

    /// <summary>The network attachments of a MultiNetworkPolicy, as <c>namespace/name</c>; null: it is about the default network.</summary>
    public ImmutableArray<string>? Attachments { get; init; }

    /// <summary>Whether to log what its rules deny.</summary>
    public bool LogsDrops { get; init; }

    /// <summary>Audit mode: it neither isolates nor denies, and flow records say what it would drop.</summary>
    public bool IsAudited { get; init; }

    public ImmutableArray<PolicyProblem> Problems { get; init; } = [];
}

/// <summary>Something in a policy that can't be read or is not supported.</summary>
/// <param name="Field">Where it stands: <c>spec.ingress[0].ports[1].endPort</c>.</param>
/// <param name="Value">As the object has it, shortened if it is long; empty if it is missing.</param>
/// <param name="Message">What is wrong with it, what that means, and what to write instead.</param>
public sealed record PolicyProblem(string Field, string Value, string Message)
{
    public override string ToString() => Value.Length == 0 ? $"{Field} is missing: {Message}" : $"{Field} is {Value}: {Message}";
}

/// <summary>One rule of a policy's object.</summary>
/// <param name="Part">Where it stands in the spec: <c>ingress[0]</c>.</param>
/// <param name="Place">The number in <paramref name="Part"/>.</param>
/// <param name="Peers">Null: everyone.</param>
/// <param name="Ports">Null: every port of every protocol.</param>
public sealed record RuleDefinition(
    string Part, PolicyDirection Direction, int Place, PolicyAction Action, RulePeers? Peers, RulePorts? Ports);

/// <summary>The other side of a rule, which is in any of these.</summary>
public sealed record RulePeers(ImmutableArray<PeerSelector> Selectors, ImmutableArray<IpBlock> Blocks);

/// <summary>The destination's port, which is any of these.</summary>
/// <param name="Names">Named ports of the destination's pod.</param>
public sealed record RulePorts(ImmutableArray<PortRange> Numbers, ImmutableArray<PortName> Names);
