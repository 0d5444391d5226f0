using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>One parsed and validated policy. Invalid parts are listed in <see cref="Problems"/>, and everything else applies.</summary>
public sealed record PolicyDefinition
{
    public required PolicyRef Ref { get; init; }

    public PolicyTier Tier { get; init; } = PolicyTier.NetworkPolicy;

    /// <summary>For a ClusterNetworkPolicy: 0 to 1000, lowest first.</summary>
    public int Priority { get; init; }

    /// <summary>The pods that it applies to; null (no pods) if the subject is invalid.</summary>
    public PodScope? Subject { get; init; }

    public bool IsolatesIngress { get; init; }

    public bool IsolatesEgress { get; init; }

    public ImmutableArray<RuleDefinition> Rules { get; init; } = [];

    /// <summary>The network attachments of a MultiNetworkPolicy, as <c>namespace/name</c>; null: it is about the default network.</summary>
    public ImmutableArray<string>? Attachments { get; init; }

    /// <summary>Whether to log the packets that its rules deny.</summary>
    public bool LogsDrops { get; init; }

    /// <summary>Audit mode: it changes no verdict, and flow records say what it would drop.</summary>
    public bool IsAudited { get; init; }

    public ImmutableArray<PolicyProblem> Problems { get; init; } = [];
}

/// <summary>A part of a policy that is invalid or not supported.</summary>
/// <param name="Field">The field's path: <c>spec.ingress[0].ports[1].endPort</c>.</param>
/// <param name="Value">The value as written in the object, shortened if it is long; empty if it is missing.</param>
/// <param name="Message">What is wrong with it, what that means, and what to write instead.</param>
public sealed record PolicyProblem(string Field, string Value, string Message)
{
    public override string ToString() => Value.Length == 0 ? $"{Field} is missing: {Message}" : $"{Field} is {Value}: {Message}";
}

/// <summary>One rule of a policy's object.</summary>
/// <param name="Part">Its position in the spec: <c>ingress[0]</c>.</param>
/// <param name="Index">The number in <paramref name="Part"/>.</param>
/// <param name="Peers">Null: everyone.</param>
/// <param name="Ports">Null: every port of every protocol.</param>
public sealed record RuleDefinition(
    string Part, PolicyDirection Direction, int Index, PolicyAction Action, RulePeers? Peers, RulePorts? Ports);

/// <summary>The peers of a rule, any of which may match.</summary>
public sealed record RulePeers(ImmutableArray<PeerSelector> Selectors, ImmutableArray<IpBlock> Blocks)
{
    /// <summary>The domain names of an egress Accept rule; see <see cref="DomainPattern"/>.</summary>
    public ImmutableArray<string> Domains { get; init; } = [];

    /// <summary>Blocks of which only the addresses outside the cluster match; see <see cref="OutsideSets"/>.</summary>
    public ImmutableArray<IpBlock> Outside { get; init; } = [];
}

/// <summary>The destination ports of a rule, any of which may match.</summary>
/// <param name="Names">Named ports of the destination's pod.</param>
public sealed record RulePorts(ImmutableArray<PortRange> Numbers, ImmutableArray<PortName> Names);
