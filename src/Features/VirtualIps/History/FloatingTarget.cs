using System.Collections.Immutable;
using System.Runtime.InteropServices;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>An address of the cluster that somebody outside asks, and the node that answers for it.</summary>
/// <param name="Node">Null: no node answers, or the journal of the one that does is not at hand.</param>
public sealed record FloatingTarget(IpAddress Address, AddressPlaces.Place Place, PastNode? Node)
{
    /// <returns>Null if the packet is to another address, or if it does not come from outside: pods and nodes need nobody to answer for it.</returns>
    public static FloatingTarget? Find(ImmutableArray<PastNode> nodes, PacketQuestion question) =>
        question is { Source.Address: { } source, Target.Address: { } target } && IsOutside(nodes, source)
        // The one that has heard the most lately.
        && nodes.Where(n => n.Places is not null).MaxBy(n => n.State.Hlc)?.Places!.Places.GetValueOrDefault(target) is { } place
            ? new FloatingTarget(target, place, nodes.FirstOrDefault(n => n.Name == place.Node)) : null;

    /// <summary>The change of places of which the event is a copy; null if it is none.</summary>
    public static AddressPlaceEvent? ChangeIn(IEvent e) => e is ClusterEventObserved copy && copy.Source.Kind == AddressPlaces.PersistenceKind
        && ClusterEvents.Catalog.TryDecode(copy.Manifest, JsonMarshal.GetRawUtf8Value(copy.Payload), out var known) ? known as AddressPlaceEvent : null;

    /// <summary>Why the packet's way can't be followed to an endpoint.</summary>
    public string WhyNoFurther(PacketQuestion question) => this switch
    {
        { Place.Node: null } => ToString(),
        { Node: null } => $"{this}; give that node's --journal too to follow it there",
        { Node.State.Services.Scope: ServiceScope.Off } => $"{this}; kube-proxy on that node forwards it, and the journal does not record its rules",
        _ when question.Port is null => $"{this}, and its machine answers the ping itself",
        _ => $"{this}, and refuses it: no Service has that port there",
    };

    /// <summary>As in <c>node b answers for 192.0.2.65: it is new</c>.</summary>
    public override string ToString() => $"{(Place.Node is { } node ? $"node {node}" : "no node")} announces {Address}: {Place.Reason}";

    /// <summary>Whether an address belongs to no pod and no node.</summary>
    internal static bool IsOutside(ImmutableArray<PastNode> nodes, IpAddress address) => !nodes.Any(node => IsOfCluster(node, address));

    private static bool IsOfCluster(PastNode node, IpAddress address) =>
        node.State.Bridge.Configured is { } bridge && (OwnAddresses.Of(bridge).Contains(address) || bridge.ClusterCidrs.Any(c => c.Contains(address)))
        || node.State.Tunnels.Values.Any(t => t.Vteps.Contains(address))
        || node.State.Ports.Values.Any(p => p.Addresses.Any(a => a.Address == address));
}
