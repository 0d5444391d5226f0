using System.Runtime.InteropServices;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.History;

/// <summary>A cluster stream's state as a node knew it at a past moment.</summary>
/// <param name="StopReason">Null if the state is complete. Otherwise names the first event that could not be applied, and why.</param>
public sealed record PastStream<TState>(PersistenceId Source, TState State, string? StopReason);

/// <summary>Rebuilds a cluster stream's state from the copies of its events in a node's journal.</summary>
public static class PastStreams
{
    /// <returns>Null if the node had not read the stream yet, or the journal has dropped it.</returns>
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<PastStream<TState>?> ReadAsync<TState>(
        INodeJournal journal, FollowedStream<TState> stream, long ordering, CancellationToken cancellationToken)
        where TState : class
    {
        if (stream.Read(await journal.ReadSnapshotAtAsync(stream.Id, ordering, cancellationToken)) is not { } stored)
            return null;
        var (state, last) = (stored.State, stored.SequenceNr);
        await foreach (var e in journal.ReadAsync(ClusterObserver.Id(stored.Source), Math.Max(1, stored.Copies), cancellationToken))
        {
            if (e.Ordering > ordering)
                break;
            if (!NodeEvents.Catalog.TryDecode(e.Manifest, e.Payload.Span, out var decoded) || decoded is not ClusterEventObserved copy
                || copy.SequenceNr <= last)
                continue;
            if (copy.SequenceNr != last + 1)
                return Result($"event #{last + 1} of {stored.Source}, of which the journal has no copy");
            if (!ClusterEvents.Catalog.TryDecode(copy.Manifest, JsonMarshal.GetRawUtf8Value(copy.Payload), out var clusterEvent))
                return Result($"event #{e.Ordering}, {copy.Manifest}, which this version does not know");
            state = stream.Entity.Evolve(state, clusterEvent);
            last = copy.SequenceNr;
        }
        return Result(null);

        PastStream<TState> Result(string? stopReason) => new(stored.Source, state, stopReason);
    }
}
