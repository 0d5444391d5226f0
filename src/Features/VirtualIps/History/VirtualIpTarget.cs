using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>The virtual IP that an external client connects to, and the node that announces it.</summary>
/// <param name="Node">Null: no node announces it, or that node's journal is not available.</param>
public sealed record VirtualIpTarget(IpAddress Address, AddressAssignments.Assignment Place, PastNode? Node)
{
    /// <returns>Null if the packet is to another address, or is not from an external client: pods and nodes need no announcing node.</returns>
    public static VirtualIpTarget? Find(ImmutableArray<PastNode> nodes, PacketQuery question) =>
        question is { Source.Address: { } source, Target.Address: { } target } && PacketLocator.IsOutside(nodes, source)
        // Uses the node with the most recent state.
        && nodes.Where(n => n.Places is not null).MaxBy(n => n.State.Hlc)?.Places!.Places.GetValueOrDefault(target) is { } place
            ? new VirtualIpTarget(target, place, nodes.FirstOrDefault(n => n.Name == place.Node)) : null;

    /// <summary>Why the packet can't be traced to an endpoint.</summary>
    public string WhyNoFurther(PacketQuery question) => this switch
    {
        { Place.Node: null } => ToString(),
        { Node: null } => $"{this}; give that node's --journal too to follow it there",
        { Node.State.ProxyScope: ServiceScope.Off } => $"{this}; kube-proxy on that node forwards it, and the journal does not record its rules",
        _ when question.Port is null => $"{this}, and its host answers the ping itself",
        _ => $"{this}, and refuses it: no Service has that port there",
    };

    /// <summary>As in <c>node b announces 192.0.2.65: it is new</c>.</summary>
    public override string ToString() => $"{(Place.Node is { } node ? $"node {node}" : "no node")} announces {Address}: {Place.Reason}";
}
