using System.Net;

namespace Fabric.EndToEnd.RealEnds;

internal enum PolicyKind
{
    NetworkPolicy,
    TrafficPolicy,
    ClusterTrafficPolicy,

    /// <summary>A ClusterNetworkPolicy of this tier.</summary>
    Admin,

    /// <inheritdoc cref="Admin"/>
    Baseline,
}

internal enum Direction
{
    Ingress,
    Egress,
}

internal enum RuleAction
{
    Allow,
    Deny,
    Pass,
}

/// <summary>A policy for one direction.</summary>
/// <param name="Priority">Unique among the policies of a seed.</param>
internal sealed record DrawnPolicy(
    string Name, PolicyKind Kind, int Priority, IReadOnlyList<End> Pods, Direction Direction, bool Isolates, bool IsAudited, IReadOnlyList<Rule> Rules)
{
    public IEnumerable<string> Domains => Rules.Select(rule => rule.Peer).OfType<Peer.Domains>().SelectMany(peer => peer.Names);
}

/// <param name="Ports">Null: all.</param>
internal sealed record Rule(RuleAction Action, Peer Peer, IReadOnlyList<TargetPort>? Ports);

internal abstract record Peer
{
    public sealed record Pods(IReadOnlyList<End> Selected) : Peer;

    public sealed record Nodes(IReadOnlyList<End> Selected) : Peer;

    public sealed record IpBlock(IReadOnlyList<IPNetwork> Cidrs, IReadOnlyList<IPNetwork> Except) : Peer;

    /// <param name="Cidrs">Null: all addresses outside the cluster.</param>
    public sealed record Outside(IReadOnlyList<IPNetwork>? Cidrs) : Peer;

    public sealed record Domains(IReadOnlyList<string> Names) : Peer;
}
