using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>The property <c>encryption</c> of the node and of each peer in <c>fabric mesh</c>; null on a node that does not use WireGuard.</summary>
public sealed class EncryptionMeshDetails : IMeshDetails
{
    public static ResultProperty<NodeEncryption> NodeProperty => new("encryption", EncryptionResultJson.Default.NodeEncryption);

    public static ResultProperty<PeerEncryption> PeerProperty => new("encryption", EncryptionResultJson.Default.PeerEncryption);

    public MeshResult AddTo(MeshResult mesh, NodeState state, NetworkName? network)
    {
        var local = state.Encryption;
        return NodeProperty.AddTo(mesh with { Peers = [.. mesh.Peers.Select(entry => PeerProperty.AddTo(entry, DetailsFor(entry.Peer)))] },
            local.IsInUse ? new NodeEncryption(local.Mode, [.. local.Keys.Select(key => key.PublicKey)]) : null);

        PeerEncryption? DetailsFor(NodeName peer) =>
            local.IsInUse ? new(local.ProtectionOf(peer), local.UsedOrNewestSession(peer)?.PeerKey, Statistics: null) : null;
    }
}

public static class EncryptionProperties
{
    extension(MeshResult mesh)
    {
        public NodeEncryption? Encryption => EncryptionMeshDetails.NodeProperty.ReadFrom(mesh);
    }

    extension(PeerEntry peer)
    {
        public PeerEncryption? Encryption => EncryptionMeshDetails.PeerProperty.ReadFrom(peer);
    }
}
