using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Tracing;
using Fabric.Policy;

namespace Fabric.History;

/// <summary>Encryption in <c>trace</c>, <c>diff</c> and <c>mesh</c>.</summary>
internal sealed class EncryptionHistory : ITraceStep, IDiffSource
{
    public static NodeEncryption? OfNode(EncryptionState state) => state.IsInUse ? new(state.Mode, [.. state.Keys.Select(key => key.PublicKey)]) : null;

    public static PeerEncryption? OfPeer(EncryptionState state, NodeName peer) =>
        state.IsInUse ? new(state.ProtectionOf(peer), state.UsedOrNewestSession(peer)?.PeerKey, Statistics: null) : null;

    public JourneyEnd Explain(JourneyEnd end, Packet packet, JudgedEnds ends) => end is not JourneyEnd.LeftFor { Peer: { } peer, IsDirect: false } left ? end
        : left.Node.State.Encryption.ProtectionOf(peer) switch
        {
            PeerProtection.Encrypted => left with { IsEncrypted = true },
            PeerProtection.Dropped => new JourneyEnd.Refused(left.Node, $"strict encryption has no WireGuard session with {peer}"),
            _ => end,
        };

    public IEnumerable<StateItem> Items(NodeState state, NodeName node)
    {
        var (encryption, stream) = (state.Encryption, ClusterObserver.Id(EncryptionEvent.Stream(node)));
        if (!encryption.IsInUse)
            yield break;
        yield return new StateItem("encryption", "", "of this node", [("mode", Names.Of(encryption.Mode)), ("keys", string.Join(", ", encryption.Keys))],
            new ToldBy(stream));
        foreach (var peer in encryption.ByPeer.Values)
        {
            yield return new StateItem("encryption", peer.Peer.Value, $"to {peer.Peer}",
                [("packets", Names.Of(encryption.ProtectionOf(peer.Peer))), ("peer's keys", string.Join(", ", peer.Keys))],
                    new ToldBy(stream, peer.Peer.Value));
        }
    }

    public bool? IsAbout(IEvent e, string subject) => e switch
    {
        EncryptionChanged { Peers.IsEmpty: true, RemovedPeers.IsEmpty: true } => subject.Length == 0,
        EncryptionChanged change => change.Peers.Select(peer => peer.Peer).Concat(change.RemovedPeers).Any(peer => peer.Value == subject),
        EncryptionInterrupted => false,
        _ => null,
    };
}
