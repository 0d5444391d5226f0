using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Encryption;

/// <summary>Adds encryption to <c>fabric trace</c>, <c>fabric why</c> and <c>fabric diff</c>.</summary>
internal sealed class EncryptionHistory : ITraceStep, IFlowOwner, IDiffSource
{
    private static readonly PeerPath s_encrypted = new("the encrypted tunnel", IsTunneled: true);

    public FlowKind Kind => EncryptionFeature.FlowKind;

    public IEnumerable<PersistenceId> OwnersIn(NodeState state, NodeName node) => [EncryptionEvent.Stream(node)];

    public string? Describe(PersistenceId owner) => owner.Kind == EncryptionEvent.StreamKind ? "strict encryption" : null;

    public Task<IEnumerable<PersistenceId>> StreamsOfAsync(NodeHistory history, PersistenceId owner, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<PersistenceId>>([ClusterObserver.Id(owner)]);

    public Packet AdjustArrival(Packet packet, PeerPath path, PastNode node, PastNode? sender) => !path.IsTunneled ? packet
        : node.State.Encryption.IsInUse && sender?.State.Encryption.ProtectionOf(node.Name) != PeerProtection.Plaintext
            ? packet.With(OxmField.PktMark, DecryptedMark.Value) : packet.With(OxmField.PktMark, 0);

    public PacketOutcome Explain(PacketOutcome outcome, Packet packet, TracedEndpoints ends) => outcome switch
    {
        PacketOutcome.SentToPeer { Peer: { } peer, Path.IsTunneled: true } sent => sent.Node.State.Encryption.ProtectionOf(peer) switch
        {
            PeerProtection.Encrypted => sent with { Path = s_encrypted },
            PeerProtection.Dropped => new PacketOutcome.DroppedByHost(sent.Node, $"strict encryption has no WireGuard session with {peer}",
                "switch encryption on at both nodes: fabric mesh shows which has no key"),
            _ => outcome,
        },
        PacketOutcome.Dropped { Verdict.Flow: { } flow } dropped when Cookie.TryRead(flow.Cookie, out var cookie) && cookie.Kind == Kind =>
            dropped with { Explanation = new("strict encryption accepts other nodes' pod traffic only through WireGuard") },
        _ => outcome,
    };

    public IEnumerable<StateItem> Items(NodeState state, NodeName node)
    {
        var (encryption, stream) = (state.Encryption, ClusterObserver.Id(EncryptionEvent.Stream(node)));
        if (!encryption.IsInUse)
            yield break;
        yield return new StateItem("encryption", "", "of this node", [("mode", EnumNames.Of(encryption.Mode)), ("keys", string.Join(", ", encryption.Keys))],
            new CauseSelector(stream));
        foreach (var peer in encryption.ByPeer.Values)
        {
            yield return new StateItem("encryption", peer.Peer.Value, $"to {peer.Peer}",
                [("packets", EnumNames.Of(encryption.ProtectionOf(peer.Peer))), ("peer's keys", string.Join(", ", peer.Keys))],
                    new CauseSelector(stream, peer.Peer.Value));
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
