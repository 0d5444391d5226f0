using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>The stream <c>encryption/CLUSTER</c>: the nodes' public keys.</summary>
public abstract record ClusterKeyEvent : IEvent
{
    private ClusterKeyEvent()
    {
    }

    public abstract string Describe();

    /// <summary>The node accepts WireGuard with these keys, and no others.</summary>
    /// <param name="Port">The first of its UDP ports.</param>
    /// <param name="Keys">The newest is last.</param>
    /// <param name="IsStrict">Whether it refuses plaintext, or is about to.</param>
    public sealed record KeysPublished(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, int Port, ImmutableArray<WireGuardKey> Keys,
        bool IsStrict) : ClusterKeyEvent
    {
        public bool Equals(KeysPublished? other) => other is not null
            && (Node, NodeUid, Port, IsStrict) == (other.Node, other.NodeUid, other.Port, other.IsStrict) && Keys.SequenceEqual(other.Keys);

        public override int GetHashCode() => HashCode.Combine(Node, NodeUid);

        public override string Describe() =>
            $"node {Node} has the WireGuard {(Keys.Length == 1 ? "key" : "keys")} {string.Join(" and ", Keys)}{(IsStrict ? ", in strict mode" : "")}";
    }

    public sealed record KeysWithdrawn(NodeName Node, string Reason) : ClusterKeyEvent
    {
        public override string Describe() => $"node {Node} has no WireGuard key any more: {Reason}";
    }

    /// <summary>Requests that the node replace its newest key, now or when its agent is back.</summary>
    /// <param name="Node">Null: every node.</param>
    public sealed record KeyRotationRequested(string Reason, NodeName? Node = null) : ClusterKeyEvent
    {
        public override string Describe() => $"a new WireGuard key is requested for {(Node is { } node ? $"node {node}" : "all nodes")} {Reason}";
    }

    /// <summary>All nodes change their pods' MTU together, because a pod with a smaller MTU would drop the full-size packets of the others.</summary>
    public sealed record EncryptionMtuChanged(bool IsReduced) : ClusterKeyEvent
    {
        public override string Describe() =>
            IsReduced ? "all nodes have WireGuard keys, so pods get the smaller MTU" : "no node has a WireGuard key, so pods get the full MTU";
    }
}
