using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A stream of the cluster whose whole past is in each node's journal, and how its states are stored there.</summary>
/// <param name="name">A part of the storage format.</param>
/// <param name="size">How many things a state has. A new one is worth storing once more events have come than that.</param>
public sealed class FollowedStream<TState>(string name, IEntity<TState> entity, JsonTypeInfo<FollowedState<TState>> json, Func<TState, int> size)
    where TState : class
{
    private readonly string _manifest = $"followed-{name}/1";

    /// <summary>The stream of these snapshots in a node journal. Their sequence numbers are orderings.</summary>
    public PersistenceId Id { get; } = new("followed", name);

    public IEntity<TState> Entity => entity;

    public (string Manifest, JsonTypeInfo Json) Stored => (_manifest, json);

    public int SizeOf(TState state) => size(state);

    public Snapshot ToSnapshot(FollowedState<TState> followed, long ordering, Hlc hlc) =>
        new(Id, ordering, _manifest, hlc, JsonSerializer.SerializeToUtf8Bytes(followed, json));

    /// <returns>Null if there is none, or one of a version that this one does not know.</returns>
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

/// <summary>The streams that nodes keep so.</summary>
public static class FollowedStreams
{
    public static FollowedStream<Membership.State> Membership { get; } =
        new("membership", new Membership(), ClusterJson.Default.FollowedMembership, s => s.Members.Count);
}
