using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Encryption;

/// <summary>This node's encryption in <see cref="MeshResult"/>.</summary>
/// <param name="Keys">Its public keys, the newest last.</param>
public sealed record NodeEncryption(EncryptionMode Mode, ImmutableArray<PublicKey> Keys);

/// <summary>A peer's encryption in <see cref="MeshResult"/>.</summary>
/// <param name="PublicKey">The peer's key that is in use, else its newest; null if it has none.</param>
/// <param name="Statistics">Null if the query is for a past time.</param>
public sealed record PeerEncryption(PeerProtection Protection, PublicKey? PublicKey, SessionStatistics? Statistics);

/// <summary>A peer's statistics, as in <c>wg show</c>.</summary>
/// <param name="LastHandshake">Null if there has been none.</param>
public sealed record SessionStatistics(string Device, string? Endpoint, DateTimeOffset? LastHandshake, long ReceivedBytes, long SentBytes);

/// <summary>What happens to pods' packets to a peer.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<PeerProtection>))]
public enum PeerProtection
{
    [JsonStringEnumMemberName("plaintext")]
    Plaintext,

    [JsonStringEnumMemberName("encrypted")]
    Encrypted,

    /// <summary>Dropped, because the host's route would bypass WireGuard, or because one of the nodes has no key in strict mode.</summary>
    [JsonStringEnumMemberName("dropped")]
    Dropped,
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(NodeEncryption))]
[JsonSerializable(typeof(PeerEncryption))]
[JsonSerializable(typeof(EncryptionReport))]
internal sealed partial class EncryptionResultJson : JsonSerializerContext;
