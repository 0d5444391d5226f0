using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>The property <c>encryption</c> of the node and of each peer in <c>mesh</c>. It is null on a node that does not use WireGuard.</summary>
public sealed class EncryptionInMesh : IMeshDetails
{
    public static AnswerProperty<NodeEncryption> OfNode => new("encryption", EncryptionAnswerJson.Default.NodeEncryption);

    public static AnswerProperty<PeerEncryption> OfPeer => new("encryption", EncryptionAnswerJson.Default.PeerEncryption);

    public MeshAnswer AddTo(MeshAnswer mesh, NodeState state, NetworkName? network)
    {
        var own = state.Encryption;
        return OfNode.AddTo(mesh with { Peers = [.. mesh.Peers.Select(entry => OfPeer.AddTo(entry, With(entry.Peer)))] },
            own.IsInUse ? new NodeEncryption(own.Mode, [.. own.Keys.Select(key => key.PublicKey)]) : null);

        PeerEncryption? With(NodeName peer) => own.IsInUse ? new(own.ProtectionOf(peer), own.UsedOrNewestSession(peer)?.PeerKey, Statistics: null) : null;
    }
}

public static class EncryptionProperties
{
    extension(MeshAnswer mesh)
    {
        public NodeEncryption? Encryption => EncryptionInMesh.OfNode.Of(mesh);
    }

    extension(PeerEntry peer)
    {
        public PeerEncryption? Encryption => EncryptionInMesh.OfPeer.Of(peer);
    }
}
