using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>What this node encrypts, and with which keys: a projection of its <see cref="EncryptionChanged"/> events.</summary>
/// <param name="Keys">This node's keys, newest last.</param>
/// <param name="ByPeer">The peers that have keys.</param>
public sealed record EncryptionState(EncryptionMode Mode, ImmutableArray<WireGuardKey> Keys, ImmutableSortedDictionary<NodeName, EncryptionPeer> ByPeer)
    : IPeerPathSource
{
    private const int MaxPeersPerEvent = 100;

    public static EncryptionState Empty { get; } = new(EncryptionMode.Off, [], ImmutableSortedDictionary<NodeName, EncryptionPeer>.Empty);

    /// <summary>Whether the node has any WireGuard state. It keeps its keys for a while after encryption is disabled.</summary>
    [JsonIgnore]
    public bool IsInUse => Mode != EncryptionMode.Off || !Keys.IsEmpty;

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => ("encryption", EncryptionStateJson.Default.EncryptionState);

    // Directly routed (unencapsulated) packets would enter the bridge before strict mode's rules could drop them as plaintext.
    bool IPeerPathSource.RequiresTunnel => Mode == EncryptionMode.Strict;

    IStateSlice IStateSlice.Apply(IEvent e) => e is EncryptionChanged change ? WithChange(change) : this;

    public EncryptionState WithChange(EncryptionChanged change) =>
        new(change.Mode, change.Keys, ByPeer.RemoveRange(change.RemovedPeers).SetItems(change.Peers.Select(p => KeyValuePair.Create(p.Peer, p))));

    public SessionKeys? SessionWith(NodeName peer) => ByPeer.GetValueOrDefault(peer)?.Session;

    public SessionKeys? UsedOrNewestSession(NodeName peer) => ByPeer.GetValueOrDefault(peer) is not { } entry || Keys.IsEmpty ? null
        : entry.Session ?? new SessionKeys(Keys[^1].PublicKey, entry.Keys[^1].PublicKey);

    public PeerProtection ProtectionOf(NodeName peer) =>
        SessionWith(peer) is not null ? PeerProtection.Encrypted : Mode == EncryptionMode.Strict ? PeerProtection.Dropped : PeerProtection.Plaintext;

    /// <summary>The events that lead from this state to another. Only the peers that differ are in them.</summary>
    public IEnumerable<EncryptionChanged> ChangesTo(EncryptionState next)
    {
        if (Mode != next.Mode || !Keys.SequenceEqual(next.Keys))
            yield return new EncryptionChanged(next.Mode, next.Keys, [], []);
        foreach (var removed in ByPeer.Keys.Where(peer => !next.ByPeer.ContainsKey(peer)).Chunk(MaxPeersPerEvent))
            yield return new EncryptionChanged(next.Mode, next.Keys, [], [.. removed]);
        foreach (var changed in next.ByPeer.Values.Where(peer => peer != ByPeer.GetValueOrDefault(peer.Peer)).Chunk(MaxPeersPerEvent))
            yield return new EncryptionChanged(next.Mode, next.Keys, [.. changed], []);
    }

    /// <summary>This state without the sessions of the affected peers, so that packets to them count as not encrypted.</summary>
    public EncryptionState WithoutSessions(Func<NodeName, bool> isAffected) => this with
    {
        ByPeer = ByPeer.SetItems(
            ByPeer.Values.Where(p => p.Session is not null && isAffected(p.Peer)).Select(p => KeyValuePair.Create(p.Peer, p with { Session = null }))),
    };
}

public static class EncryptionStateSlice
{
    extension(NodeState state)
    {
        public EncryptionState Encryption => state.Slice<EncryptionState>();
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(EncryptionState))]
internal sealed partial class EncryptionStateJson : JsonSerializerContext;
