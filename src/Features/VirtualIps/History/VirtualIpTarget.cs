using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>An address of the cluster that somebody outside asks, and the node that answers for it.</summary>
/// <param name="Node">Null: no node answers, or the journal of the one that does is not at hand.</param>
public sealed record VirtualIpTarget(IpAddress Address, AddressAssignments.Assignment Place, PastNode? Node)
{
    /// <returns>Null if the packet is to another address, or if it does not come from outside: pods and nodes need nobody to answer for it.</returns>
    public static VirtualIpTarget? Find(ImmutableArray<PastNode> nodes, PacketQuestion question) =>
        question is { Source.Address: { } source, Target.Address: { } target } && Places.IsOutside(nodes, source)
        // The one that has heard the most lately.
        && nodes.Where(n => n.Places is not null).MaxBy(n => n.State.Hlc)?.Places!.Places.GetValueOrDefault(target) is { } place
            ? new VirtualIpTarget(target, place, nodes.FirstOrDefault(n => n.Name == place.Node)) : null;

    /// <summary>Why the packet's way can't be followed to an endpoint.</summary>
    public string WhyNoFurther(PacketQuestion question) => this switch
    {
        { Place.Node: null } => ToString(),
        { Node: null } => $"{this}; give that node's --journal too to follow it there",
        { Node.State.ProxyScope: ServiceScope.Off } => $"{this}; kube-proxy on that node forwards it, and the journal does not record its rules",
        _ when question.Port is null => $"{this}, and its machine answers the ping itself",
        _ => $"{this}, and refuses it: no Service has that port there",
    };

    /// <summary>As in <c>node b answers for 192.0.2.65: it is new</c>.</summary>
    public override string ToString() => $"{(Place.Node is { } node ? $"node {node}" : "no node")} announces {Address}: {Place.Reason}";
}
