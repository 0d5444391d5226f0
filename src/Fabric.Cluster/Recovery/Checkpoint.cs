using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A node's local copy of a cluster stream's state, as of the last event that the node has read.</summary>
/// <param name="Latest">The highest hybrid logical clock timestamp among its events.</param>
/// <param name="Store">The store that it was read from; null if not known yet.</param>
internal sealed record Checkpoint<TState>(TState State, StreamPosition Position, Hlc Latest, StoreIdentity? Store)
    where TState : class
{
    public byte[] Encode(IEntity<TState> entity)
    {
        var state = JsonSerializer.SerializeToUtf8Bytes(State, entity.StateJson);
        return JsonSerializer.SerializeToUtf8Bytes(
            new StoredCheckpoint(entity.ManifestOf(State), Position, Latest, Store, ChecksumOf(state), state), ClusterJson.Default.StoredCheckpoint);
    }

    /// <exception cref="JsonException">It is damaged, or of a later release.</exception>
    public static Checkpoint<TState> Decode(ReadOnlySpan<byte> json, IEntity<TState> entity) =>
        JsonSerializer.Deserialize(json, ClusterJson.Default.StoredCheckpoint) is { Position: not null } stored && entity.CanRead(stored.Manifest)
        && stored.Crc32C == ChecksumOf(stored.State.Span) && JsonSerializer.Deserialize(stored.State.Span, entity.StateJson) is { } state
            ? new Checkpoint<TState>(state, stored.Position, stored.Latest, stored.Store)
            : throw new JsonException($"it holds no intact {entity.StateManifest}");

    private static uint ChecksumOf(ReadOnlySpan<byte> state) => Crc32c.Finish(Crc32c.Append(Crc32c.Start, state));
}

/// <summary>A checkpoint's format on disk.</summary>
internal sealed record StoredCheckpoint(string Manifest, StreamPosition Position, Hlc Latest, StoreIdentity? Store, uint Crc32C,
    [property: JsonConverter(typeof(RawJsonConverter))] ReadOnlyMemory<byte> State);

/// <summary>Keeps the latest checkpoint of each stream on the node. Failures are reported, not thrown.</summary>
public interface ICheckpointStore
{
    /// <returns>Null if there is none.</returns>
    byte[]? Read(PersistenceId stream);

    /// <param name="encode">May be called on any thread.</param>
    /// <returns>The number of bytes written; null if the write failed.</returns>
    Task<int?> WriteAsync(PersistenceId stream, Func<byte[]> encode);

    void Delete(PersistenceId stream);
}
