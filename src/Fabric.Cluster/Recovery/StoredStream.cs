using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>What the cluster store still has of a stream after a data loss, split at the point where it diverges from this node's replica.</summary>
/// <param name="Base">The state at the point of divergence, which is the base of the <see cref="StateMerge{TState}"/>.</param>
/// <param name="Unseen">The events in <paramref name="State"/> that the replica may lack.</param>
/// <param name="Rebuilt">An earlier rebuild that the replica has not seen.</param>
internal sealed record StoredStream<TState>(TState Base, TState State, ImmutableArray<EventRange> Unseen, StreamRebuilt? Rebuilt)
    where TState : class
{
    /// <returns>Null if events or the snapshot are missing.</returns>
    /// <exception cref="JournalException">The store is unavailable, or only a later release reads the stream.</exception>
    public static async Task<StoredStream<TState>?> ReadAsync(
        IJournal store, StreamHead head, StreamProjection<TState> projection, Checkpoint<TState>? replica, CancellationToken cancellationToken)
    {
        var stored = new StoredStream<TState>(projection.State, projection.State, [], null);
        try
        {
            if (await projection.LoadSnapshotAsync(store, cancellationToken) is { } snapshot)
            {
                Advance(snapshot.Hlc);
                if (!stored.Unseen.IsEmpty && RebuiltSnapshot.EventOf(snapshot) is { } rebuilt)
                    stored = stored with { Base = projection.State, Unseen = [.. rebuilt.Includes, .. stored.Unseen], Rebuilt = rebuilt };
                else if (!stored.Unseen.IsEmpty)
                    stored = stored with { Unseen = [.. SnapshotLineage.Of(snapshot), .. stored.Unseen] };
            }

            await foreach (var e in store.ReadAsync(head.Stream, projection.SequenceNr + 1, cancellationToken))
            {
                if (e.SequenceNr != projection.SequenceNr + 1 || e.SequenceNr > head.LastSequenceNr || !projection.Apply(e, out _))
                    break;
                Advance(e.Hlc);
            }
        }
        catch (JournalException e) when (e.IsIncomplete)
        {
            return null;
        }

        if (projection.StallReason is { } stall)
            throw new JournalException($"rebuild {head.Stream}", stall, isTransient: true);
        return projection.SequenceNr < head.LastSequenceNr ? null : stored;

        void Advance(Hlc hlc)
        {
            stored = stored with { State = projection.State };
            if (!stored.Unseen.IsEmpty)
                return;
            var isSeen = replica is not null && projection.SequenceNr <= replica.Position.SequenceNr && hlc <= replica.Latest;
            stored = isSeen
                ? stored with { Base = projection.State }
                : stored with { Unseen = [new EventRange(projection.SequenceNr, head.LastSequenceNr, hlc)] };
        }
    }
}
