using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>What this node's kernel encrypts and refuses. No event has a private key.</summary>
/// <remarks>
/// The events serve as audit evidence, so they never overstate protection: an increase is journalled after the kernel applies it, a decrease before.
/// </remarks>
public abstract record EncryptionEvent : FeatureEvent
{
    public const string StreamKind = "node-encryption";

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);
}

/// <param name="Keys">This node's keys from now on, the newest last.</param>
/// <param name="Peers">New and changed peers.</param>
public sealed record EncryptionChanged(
    EncryptionMode Mode, ImmutableArray<WireGuardKey> Keys, ImmutableArray<EncryptionPeer> Peers, ImmutableArray<NodeName> RemovedPeers) : EncryptionEvent
{
    /// <summary>When the kernel began to refuse plaintext, if strict mode begins with this event.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? StrictSince { get; init; }

    public override string Summarize() => !Peers.IsEmpty ? JoinTruncated(Peers, "; ")
        : !RemovedPeers.IsEmpty ? $"no WireGuard key is accepted from {JoinTruncated(RemovedPeers, ", ")}"
        : $"encryption is {EnumNames.Of(Mode)}, with {(Keys.IsEmpty ? "no key" : $"the key {string.Join(" and ", Keys)}")}";
}

/// <summary>Routes or rules that the journal records were missing from the kernel.</summary>
/// <param name="Since">When they were last known to be in place.</param>
/// <param name="AffectedPeers">Empty: all.</param>
public sealed record EncryptionInterrupted(string Finding, DateTimeOffset Since, ImmutableArray<NodeName> AffectedPeers) : EncryptionEvent
{
    public override string Summarize() => $"{Finding}{(AffectedPeers.IsEmpty ? "" : $" for {JoinTruncated(AffectedPeers, ", ")}")}";
}

/// <summary>Another node whose keys this one accepts.</summary>
/// <param name="Port">The first of its UDP ports.</param>
/// <param name="Keys">The newest is last.</param>
/// <param name="Session">The keys with which packets to it are encrypted; null if they are not.</param>
public sealed record EncryptionPeer(NodeName Peer, [property: Redact(Sensitive.Uid)] string PeerUid, int Port, ImmutableArray<WireGuardKey> Keys,
    SessionKeys? Session)
{
    public bool Equals(EncryptionPeer? other) => other is not null
        && (Peer, PeerUid, Port, Session) == (other.Peer, other.PeerUid, other.Port, other.Session) && Keys.SequenceEqual(other.Keys);

    public override int GetHashCode() => HashCode.Combine(Peer, Session);

    public override string ToString() =>
        $"packets to node {Peer} are {(Session is { } keys ? $"encrypted for its key {keys.PeerKey}" : "not encrypted")}";
}

[JsonConverter(typeof(JsonStringEnumConverter<EncryptionMode>))]
public enum EncryptionMode
{
    [JsonStringEnumMemberName("off")]
    Off,

    /// <summary>Packets to a peer are encrypted from the first handshake on. Plaintext is accepted.</summary>
    [JsonStringEnumMemberName("on")]
    On,

    /// <summary>Plaintext is dropped in both directions.</summary>
    [JsonStringEnumMemberName("strict")]
    Strict,
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(EncryptionChanged))]
[JsonSerializable(typeof(EncryptionInterrupted))]
[JsonSerializable(typeof(ClusterKeyEvent.KeysPublished))]
[JsonSerializable(typeof(ClusterKeyEvent.KeysWithdrawn))]
[JsonSerializable(typeof(ClusterKeyEvent.KeyRotationRequested))]
[JsonSerializable(typeof(ClusterKeyEvent.EncryptionMtuChanged))]
public sealed partial class EncryptionJson : JsonSerializerContext;
