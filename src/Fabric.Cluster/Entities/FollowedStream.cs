using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A cluster stream whose whole history is copied into each node's journal, and the format of its snapshots there.</summary>
/// <param name="name">Stored in the snapshots' persistence id and manifest, so it must not change.</param>
/// <param name="size">Counts a state's entries. A new snapshot is worthwhile when the events since the last one outnumber them.</param>
public sealed class FollowedStream<TState>(string name, IEntity<TState> entity, JsonTypeInfo<FollowedState<TState>> json, Func<TState, int> size)
    where TState : class
{
    private readonly string _manifest = $"followed-{name}/1";

    /// <summary>The snapshots' persistence id in a node journal. Their sequence numbers are positions in the journal's global ordering.</summary>
    public PersistenceId Id { get; } = new("followed", name);

    public IEntity<TState> Entity => entity;

    public (string Manifest, JsonTypeInfo Json) SnapshotFormat => (_manifest, json);

    public int SizeOf(TState state) => size(state);

    public Snapshot ToSnapshot(FollowedState<TState> followed, long ordering, Hlc hlc) =>
        new(Id, ordering, _manifest, hlc, JsonSerializer.SerializeToUtf8Bytes(followed, json));

    /// <returns>Null if there is no snapshot, or its format version is unknown.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public FollowedState<TState>? Read(Snapshot? snapshot)
    {
        if (snapshot?.Manifest != _manifest)
            return null;
        try
        {
            return JsonSerializer.Deserialize(snapshot.Payload.Span, json) ?? throw new JsonException("it is null");
        }
        catch (JsonException e)
        {
            throw new JournalException($"read the snapshot {Id}", e.Message, isTransient: false);
        }
    }
}

/// <summary>The cluster streams that are copied into each node's journal.</summary>
public static class FollowedStreams
{
    public static FollowedStream<Membership.State> Membership { get; } =
        new("membership", new Membership(), ClusterJson.Default.FollowedMembership, s => s.Members.Count);
}
