using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Another program's route or routing rule that diverts the packets of pods on their way through the host.</summary>
/// <param name="Addresses">The affected pod addresses.</param>
/// <param name="Culprit">The route or rule and its owner, such as "Calico's route blackhole 10.244.1.0/26".</param>
/// <param name="Remedy">An imperative.</param>
/// <param name="Peer">The node that has the addresses; null for this node.</param>
/// <param name="IsTolerable">Whether it may be intended: it is no known plugin's, and leaves a part of the pod CIDR usable.</param>
public sealed record RouteConflict(Cidr Addresses, string Culprit, string Remedy, NodeName? Peer = null, bool IsTolerable = false)
{
    public string Effect => Peer is null
        ? $"pods in {Addresses} can't reach the outside or the nodes"
        : $"this node can't reach the pods of {Peer} in {Addresses}";
}

/// <summary>The conflicts that a node has at one time.</summary>
/// <param name="All">Those of the node's own pods come first.</param>
/// <param name="HasOtherPods">Whether another plugin has pods on the node. It is determined only if there are conflicts.</param>
public sealed record RouteConflicts(ImmutableArray<RouteConflict> All, bool HasOtherPods)
{
    public static RouteConflicts None { get; } = new([], false);
}
