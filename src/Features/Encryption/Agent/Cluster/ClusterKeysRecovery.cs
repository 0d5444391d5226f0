using System.Collections.Immutable;
using Fabric.Agent.Options;
using Fabric.Entities;

namespace Fabric.Encryption.Agent;

/// <summary>Recovers the public keys from a node's journal when the cluster store is rebuilt. Without them the node would send plaintext.</summary>
internal static class ClusterKeysRecovery
{
    public static ClusterKeys.State? FromNodeState(NodeParameters node, NodeState state)
    {
        var encryption = state.Encryption;
        if (encryption.Keys.IsEmpty)
            return null;
        // The journal does not say which peers are in strict mode, so this node's mode is assumed for all. Each peer then corrects its entry.
        var members = encryption.ByPeer.Values
            .Append(new EncryptionPeer(node.Options.NodeName, node.NodeUid, node.Options.Encryption.Port, encryption.Keys, null))
            .Select(peer => new ClusterKeyEvent.KeysPublished(peer.Peer, peer.PeerUid, peer.Port, peer.Keys, encryption.Mode == EncryptionMode.Strict));
        return new ClusterKeys.State(
            members.ToImmutableSortedDictionary(keys => keys.Node, keys => new ClusterKeys.Entry(keys)), state.Bridge.Configured?.ReservedBytes > 0);
    }
}
