using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>Decides which peers' WireGuard keys a node accepts, and with which keys it sends to each.</summary>
/// <remarks>A node accepts every pair of keys, and sends with a newer one only after a handshake has shown that it works.</remarks>
/// <param name="vteps">This node's tunnel endpoint addresses.</param>
internal sealed class EncryptionPlanner(
    ImmutableArray<IpAddress> vteps, ImmutableSortedDictionary<NodeName, TunnelEvent.TunnelOpened> tunnels, HandshakeTracker handshakes)
{
    /// <param name="cluster">Null while the cluster store has not been read. The peers of <paramref name="current"/> are then kept.</param>
    public EncryptionState Plan(
        EncryptionState current, EncryptionMode mode, ImmutableArray<WireGuardKey> keys, ClusterKeys.State? cluster, WireGuardStatus status)
    {
        var peers =
            from tunnel in tunnels.Values
            where !keys.IsEmpty && !VtepsOf(tunnel.Peer).IsEmpty
            let peer = cluster is null ? current.ByPeer.GetValueOrDefault(tunnel.Peer) : PeerOf(cluster.Members.GetValueOrDefault(tunnel.Peer)?.Published)
            where peer?.PeerUid == tunnel.PeerUid
            select peer with { Session = mode == EncryptionMode.Off ? null : ChooseSession(peer, keys, current.SessionWith(peer.Peer), mode, status) };
        return new EncryptionState(mode, keys, peers.ToImmutableSortedDictionary(peer => peer.Peer, peer => peer));
    }

    /// <summary>Lists a session for each pair of keys. Keepalives show the peer which session is in use, and test the newest one.</summary>
    public ImmutableArray<PeerSession> SessionsOf(EncryptionState plan) =>
    [
        .. from peer in plan.ByPeer.Values
           let newest = NewestKeyPair(plan.Keys, peer)
           from pair in KeyPairs(plan.Keys, peer)
           let keys = new SessionKeys(pair.Own.PublicKey, pair.Peer.PublicKey)
           select new PeerSession(peer.Peer, pair.Own, pair.Peer, VtepsOf(peer.Peer), peer.Port, IsActive: keys == peer.Session,
               HasKeepalive: plan.Mode != EncryptionMode.Off && (keys == peer.Session || keys == newest)),
    ];

    /// <summary>Whether the kernel routes all tunnel packets for a peer through WireGuard.</summary>
    public bool IsRouted(NodeName peer, WireGuardStatus status) => VtepsOf(peer).All(status.RoutedVteps.Contains);

    /// <summary>Whether no tunnel packet to a peer leaves in plaintext: the kernel encrypts it, or else drops it.</summary>
    public bool IsProtected(NodeName peer, WireGuardStatus status) =>
        VtepsOf(peer).All(vtep => status.RoutedVteps.Contains(vtep) || status.GuardedVteps.Contains(vtep));

    private static SessionKeys NewestKeyPair(ImmutableArray<WireGuardKey> keys, EncryptionPeer peer) => new(keys[^1].PublicKey, peer.Keys[^1].PublicKey);

    private static EncryptionPeer? PeerOf(ClusterKeyEvent.KeysPublished? keys) =>
        keys is not null && WireGuardLayout.IsValid(keys.Port, keys.Keys) ? new(keys.Node, keys.NodeUid, keys.Port, keys.Keys, null) : null;

    /// <summary>All combinations of a local key and a peer's key, newest first.</summary>
    private static IEnumerable<(WireGuardKey Own, WireGuardKey Peer)> KeyPairs(ImmutableArray<WireGuardKey> keys, EncryptionPeer peer) =>
        keys.Reverse().SelectMany(_ => peer.Keys.Reverse(), (own, other) => (own, other));

    private SessionKeys? ChooseSession(
        EncryptionPeer peer, ImmutableArray<WireGuardKey> keys, SessionKeys? current, EncryptionMode mode, WireGuardStatus status)
    {
        var candidates = KeyPairs(keys, peer).Select(pair => new SessionKeys(pair.Own.PublicKey, pair.Peer.PublicKey));
        // Never fall back to plaintext once a peer's packets are encrypted. Otherwise an attacker could read them by blocking WireGuard's port.
        return mode == EncryptionMode.Strict || current is not null || IsProtected(peer.Peer, status)
            ? candidates.FirstOrDefault(pair => pair == current || handshakes.HasHandshake(pair)) ?? NewestKeyPair(keys, peer)
            : candidates.FirstOrDefault(handshakes.HasRecentHandshake);
    }

    private ImmutableArray<IpAddress> VtepsOf(NodeName peer) =>
        [.. (tunnels.GetValueOrDefault(peer)?.Vteps ?? []).Where(vtep => vteps.Any(own => own.IsV6 == vtep.IsV6))];
}
