using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Repairs a stream after the cluster store lost data: merges this node's replica with the stored remainder, and writes the result.</summary>
internal sealed class StreamRebuilder<TState>(IReplicatedEntity<TState> entity, IClusterStore store, ReplicaSettings settings, TimeProvider time)
    where TState : class
{
    private const int MaxConflicts = 20;

    /// <param name="replica">This node's copy of the stream's state; null if it has none from this cluster.</param>
    /// <param name="localState">The allocations that the node's pods use, according to its journal; null if the replica is up to date.</param>
    /// <param name="highest">The highest sequence number that the node has seen.</param>
    /// <returns>The sequence number of the merged snapshot; null if the stream has changed meanwhile.</returns>
    /// <exception cref="JournalException">The store is unavailable.</exception>
    public async Task<long?> RebuildAsync(
        StreamHead head, RebuildCause cause, Checkpoint<TState>? replica, TState? localState, long highest, CancellationToken cancellationToken)
    {
        var projection = new StreamProjection<TState>(entity, head.Stream, settings.Catalog);
        var readable = await StoredStream<TState>.ReadAsync(store, head, projection, replica, cancellationToken);
        if (readable is null && replica is null)
            throw new JournalException($"rebuild {head.Stream}", "this node has no replica of it; start the agent of a node that has one", isTransient: true);
        var stored = readable ?? new StoredStream<TState>(entity.Initial, entity.Initial, [], null);
        var state = stored.State;
        List<string> conflicts = [.. stored.Rebuilt?.Conflicts ?? []];
        if (replica is not null && (readable is null || !await IncludesAsync(head, replica.Position, cancellationToken)))
            state = entity.Merge(new(stored.Base, replica.State, state, IsBaseAncestor: stored.Rebuilt is not { IsMerged: true }) { Conflicts = conflicts });
        if (localState is not null)
            state = entity.Merge(new(entity.Initial, localState, state, IsBaseAncestor: false) { Conflicts = conflicts });

        var json = JsonSerializer.SerializeToUtf8Bytes(state, entity.StateJson);
        var isUnchanged = cause != RebuildCause.Incomplete && json.SequenceEqual(JsonSerializer.SerializeToUtf8Bytes(stored.State, entity.StateJson));
        // Another node's rebuild already has all that this node knows, so nothing is written.
        if (isUnchanged && stored.Rebuilt is not null && head.SnapshotSequenceNr > highest)
            return head.SnapshotSequenceNr;

        var now = time.GetUtcNow();
        var rebuilt = new StreamRebuilt(settings.Node.Node, isUnchanged && replica is null ? RebuildCause.Renumbered : cause, now,
            [new EventRange(0, replica?.Position.SequenceNr ?? 0, default), .. stored.Unseen.TakeLast(SnapshotLineage.MaxRanges)],
            IsMerged: localState is not null || !stored.Unseen.IsEmpty, [.. conflicts.Distinct().TakeLast(MaxConflicts)]);
        var hlc = new Hlc(Math.Max(new Hlc(now.ToUnixTimeMilliseconds(), 0).Bits, replica?.Latest.Next().Bits ?? 0));
        var snapshot = new Snapshot(head.Stream, RebuiltSnapshot.SequenceNrAfter(Math.Max(highest, head.LastSequenceNr)), entity.ManifestOf(state), hlc,
            RebuiltSnapshot.Payload(rebuilt, json));
        var commit = new CommitId($"{settings.Node.Node}/{settings.Node.Uid}/rebuild", settings.Incarnation, hlc.UnixMilliseconds);
        return await store.ReplaceAsync(new StreamReplacement(head, snapshot, commit), cancellationToken) ? snapshot.SequenceNr : null;
    }

    private async Task<bool> IncludesAsync(StreamHead head, StreamPosition position, CancellationToken cancellationToken)
    {
        try
        {
            return await store.IncludesAsync(head, position, cancellationToken);
        }
        catch (JournalException e) when (e.IsIncomplete)
        {
            // The stream was readable from its snapshot on, so the missing part is older, and can be treated as pruned.
            return true;
        }
    }
}
