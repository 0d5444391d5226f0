using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Follows one cluster stream until cancelled: first its snapshot, then its events in order, then new events.</summary>
/// <remarks>It resumes after a store outage. Each enumeration follows the stream independently. Used on one event loop.</remarks>
public sealed class ClusterFold<TState>(
    IEntity<TState> entity, PersistenceId id, IClusterStore store, EventCatalog catalog, TimeProvider time)
    where TState : class
{
    /// <summary>The retry delay after a store failure.</summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>This node's replica of the stream. The store is checked against it at the start and after each interruption.</summary>
    public StreamReplica<TState>? Replica { get; init; }

    /// <summary>Reads the stream's current state once, without following it.</summary>
    /// <exception cref="JournalException">The store can't be read, or the stream needs a newer release.</exception>
    public async Task<FoldStep<TState>.CaughtUp> ReadAsync(CancellationToken cancellationToken)
    {
        var fold = new StreamFold<TState>(entity, id, catalog);
        await fold.LoadSnapshotAsync(store, cancellationToken);
        await fold.CatchUpAsync(store, cancellationToken);
        return fold.StallReason is { } stall
            ? throw new JournalException($"read {id}", stall, isTransient: false)
            : new FoldStep<TState>.CaughtUp(fold.State, fold.SequenceNr);
    }

    public IAsyncEnumerable<FoldStep<TState>> FollowAsync(CancellationToken cancellationToken) =>
        FollowAsync(entity.Initial, 0, cancellationToken);

    /// <summary>Resumes from a known state and sequence number. A restarted node gets both from the copies in its own journal.</summary>
    public async IAsyncEnumerable<FoldStep<TState>> FollowAsync(
        TState state, long afterSequenceNr, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var fold = new StreamFold<TState>(entity, id, catalog);
        fold.Restore(state, afterSequenceNr);
        var needsSnapshot = afterSequenceNr == 0;
        string? gap = null;
        long? end = null;
        var (caughtUp, isVerified) = (false, false);
        IAsyncEnumerator<EventEnvelope>? watch = null;
        try
        {
            while (true)
            {
                FoldStep<TState>? step = null;
                try
                {
                    if (!isVerified && Replica is not null)
                    {
                        await Replica.VerifyAsync(cancellationToken);
                        isVerified = true;
                    }
                    else if (needsSnapshot)
                    {
                        step = await LoadSnapshotAsync(fold, gap, cancellationToken);
                        (needsSnapshot, gap) = (false, null);
                    }
                    else if (end is null)
                    {
                        end = (await store.ReadHeadAsync(id, cancellationToken)).LastSequenceNr;
                    }
                    else if (!caughtUp && fold.SequenceNr >= end)
                    {
                        caughtUp = true;
                        step = new FoldStep<TState>.CaughtUp(fold.State, fold.SequenceNr);
                    }
                    else
                    {
                        watch ??= store.WatchAsync(id, fold.SequenceNr + 1, cancellationToken).GetAsyncEnumerator(cancellationToken);
                        if (await watch.MoveNextAsync() && fold.Apply(watch.Current, out var applied))
                            step = new FoldStep<TState>.Folded(applied, fold.State);
                    }
                }
                catch (StreamGapException e)
                {
                    (watch, needsSnapshot, gap, isVerified) = (null, true, e.Message, false);
                }
                catch (JournalException e) when (e.IsTransient || e.IsIncomplete)
                {
                    if (e.IsIncomplete)
                        Replica?.RequireFullCheck();
                    // Reading the head again shows when the store is back, even if nothing happens in the stream.
                    (watch, end, caughtUp, isVerified) = (null, null, false, false);
                    step = new FoldStep<TState>.Interrupted(e.Reason);
                }
                if (fold.StallReason is { } stall)
                    step = new FoldStep<TState>.Stalled(stall);
                Replica?.Follow(step);
                if (step is not null)
                    yield return step;
                if (step is FoldStep<TState>.Stalled)
                    yield break;
                if (step is FoldStep<TState>.Interrupted)
                    await Task.Delay(RetryAfter, time, cancellationToken);
            }
        }
        finally
        {
            if (watch is not null)
                await watch.DisposeAsync();
        }
    }

    private async Task<FoldStep<TState>?> LoadSnapshotAsync(StreamFold<TState> fold, string? gap, CancellationToken cancellationToken)
    {
        if (await fold.LoadSnapshotAsync(store, cancellationToken) is { } snapshot)
            return new FoldStep<TState>.SnapshotLoaded(fold.State, fold.SequenceNr) { Hlc = snapshot.Hlc, Rebuilt = RebuiltSnapshot.EventOf(snapshot) };
        if (gap is null)
            return null;
        Replica?.RequireFullCheck();
        return new FoldStep<TState>.Interrupted($"{gap}, and there is no snapshot yet that covers it");
    }
}

/// <summary>One step of a <see cref="ClusterFold{TState}"/>.</summary>
public abstract record FoldStep<TState>
    where TState : class
{
    private FoldStep()
    {
    }

    /// <summary>
    /// The state was taken from a snapshot, not from events: at the start, or because events were pruned.
    /// </summary>
    public sealed record SnapshotLoaded(TState State, long SequenceNr) : FoldStep<TState>
    {
        public Hlc Hlc { get; init; }

        /// <summary>Null for an ordinary snapshot.</summary>
        public StreamRebuilt? Rebuilt { get; init; }
    }

    /// <summary>An event, as it was stored and decoded, and the state after it.</summary>
    public sealed record Folded(EventEnvelope Envelope, TState State) : FoldStep<TState>;

    /// <summary>All events that existed at the start have been delivered; later ones are new.</summary>
    public sealed record CaughtUp(TState State, long SequenceNr) : FoldStep<TState>;

    /// <summary>The store can't be read, and is tried again. The last state remains valid.</summary>
    public sealed record Interrupted(string Reason) : FoldStep<TState>;

    /// <summary>The final step: the rest of the stream needs a newer release. The last state remains valid.</summary>
    public sealed record Stalled(string Reason) : FoldStep<TState>;
}
