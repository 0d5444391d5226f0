using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>Builds the API responses about cluster members and the tunnels to them.</summary>
public static class PeerResults
{
    /// <param name="members">Empty if membership is not known.</param>
    /// <param name="network">A virtual network that the node is in; null for the default one.</param>
    /// <param name="bfd">What BFD reports about the path to a peer; null where BFD is off.</param>
    public static MeshResult Mesh(TimestampedState snapshot, ImmutableArray<MemberView> members, IReadOnlyDictionary<NodeName, DateTimeOffset> since,
        NetworkEvent.NetworkJoined? network, Func<NodeName, string?> bfd)
    {
        var current = members.Where(m => !m.IsFormer).ToDictionary(m => m.Node);
        var bridge = snapshot.State.Bridge.Configured;
        var mesh = new MeshResult(
            snapshot.At, snapshot.Node, bridge is null ? null : EnumNames.Of(bridge.Overlay), network?.Vni ?? bridge?.Vni,
            bridge?.Vteps ?? [], network?.Blocks ?? snapshot.State.PodCidrs,
            [
                .. (network is null
                    ? snapshot.State.Tunnels.Values
                    : snapshot.State.NetworkTunnels.Values.Where(t => t.Network == network.Network)).Select(t => new PeerEntry(
                    t.Peer, t.PeerUid, t.Vteps, t.PodCidrs, current.TryGetValue(t.Peer, out var member) ? EnumNames.Of(member.State) : "open",
                    LastChange(t.Peer), bfd(t.Peer))),
            ], snapshot.AsOf);
        return InstalledFeatures.Of<IMeshDetails>().Aggregate(mesh, (result, feature) => feature.AddTo(result, snapshot.State, network?.Network));

        DateTimeOffset? LastChange(NodeName peer)
        {
            if (current.TryGetValue(peer, out var member) && member.State != MemberState.Up)
                return member.Since;
            return since.TryGetValue(peer, out var changed) ? changed : null;
        }
    }

    /// <summary>The error text for a network that the node is not in.</summary>
    public static string NotInNetworkMessage(string network, IEnumerable<NetworkName> joinedNetworks) =>
        $"this node is not in network '{network}', because none of its pods is; its networks: "
        + (string.Join(", ", joinedNetworks) is { Length: > 0 } names ? names : "none");

    public static ImmutableArray<MemberEntry> Members(ImmutableArray<MemberView> members, NodeName? singleton) =>
    [
        .. members.Select(m => new MemberEntry(
            m.Node, m.Uid, m.Incarnation, EnumNames.Of(m.State), m.Reason, m.Since, m.Version,
            m.UnderlayAddresses, m.PodCidrs, m.Node == singleton && !m.IsFormer, m.IsDrained, m.IsFormer)),
    ];
}
