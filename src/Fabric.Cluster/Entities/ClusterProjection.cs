using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Follows one cluster stream until cancelled: first its snapshot, then its events in order, then new events.</summary>
/// <remarks>It resumes after a store outage. Each enumeration follows the stream independently. Not thread-safe: use it on one event loop.</remarks>
public sealed class ClusterProjection<TState>(
    IEntity<TState> entity, PersistenceId id, IClusterStore store, EventCatalog catalog, TimeProvider time)
    where TState : class
{
    /// <summary>The retry delay after a store failure.</summary>
    public static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>This node's replica of the stream. The store is checked against it at the start and after each interruption.</summary>
    public StreamReplica<TState>? Replica { get; init; }

    /// <summary>Reads the stream's current state once, without following it.</summary>
    /// <exception cref="JournalException">The store can't be read, or the stream needs a newer release.</exception>
    public async Task<ProjectionStep<TState>.CaughtUp> ReadAsync(CancellationToken cancellationToken)
    {
        var projection = new StreamProjection<TState>(entity, id, catalog);
        await projection.LoadSnapshotAsync(store, cancellationToken);
        await projection.CatchUpAsync(store, cancellationToken);
        return projection.StallReason is { } stall
            ? throw new JournalException($"read {id}", stall, isTransient: false)
            : new ProjectionStep<TState>.CaughtUp(projection.State, projection.SequenceNr);
    }

    public IAsyncEnumerable<ProjectionStep<TState>> FollowAsync(CancellationToken cancellationToken) =>
        FollowAsync(entity.Initial, 0, cancellationToken);

    /// <summary>Resumes from a known state and sequence number. A restarted node gets both from the copies in its own journal.</summary>
    public async IAsyncEnumerable<ProjectionStep<TState>> FollowAsync(
        TState state, long afterSequenceNr, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var projection = new StreamProjection<TState>(entity, id, catalog);
        projection.Restore(state, afterSequenceNr);
        var needsSnapshot = afterSequenceNr == 0;
        string? gap = null;
        long? end = null;
        var (caughtUp, isVerified) = (false, false);
        IAsyncEnumerator<EventEnvelope>? watch = null;
        try
        {
            while (true)
            {
                ProjectionStep<TState>? step = null;
                try
                {
                    if (!isVerified && Replica is not null)
                    {
                        await Replica.VerifyAsync(cancellationToken);
                        isVerified = true;
                    }
                    else if (needsSnapshot)
                    {
                        step = await LoadSnapshotAsync(projection, gap, cancellationToken);
                        (needsSnapshot, gap) = (false, null);
                    }
                    else if (end is null)
                    {
                        end = (await store.ReadHeadAsync(id, cancellationToken)).LastSequenceNr;
                    }
                    else if (!caughtUp && projection.SequenceNr >= end)
                    {
                        caughtUp = true;
                        step = new ProjectionStep<TState>.CaughtUp(projection.State, projection.SequenceNr);
                    }
                    else
                    {
                        watch ??= store.WatchAsync(id, projection.SequenceNr + 1, cancellationToken).GetAsyncEnumerator(cancellationToken);
                        if (await watch.MoveNextAsync() && projection.Apply(watch.Current, out var applied))
                            step = new ProjectionStep<TState>.EventApplied(applied, projection.State);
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
                    // Reading the last sequence number again shows when the store is back, even if nothing happens in the stream.
                    (watch, end, caughtUp, isVerified) = (null, null, false, false);
                    step = new ProjectionStep<TState>.Interrupted(e.Reason);
                }
                if (projection.StallReason is { } stall)
                    step = new ProjectionStep<TState>.Stalled(stall);
                Replica?.Apply(step);
                if (step is not null)
                    yield return step;
                if (step is ProjectionStep<TState>.Stalled)
                    yield break;
                if (step is ProjectionStep<TState>.Interrupted)
                    await Task.Delay(RetryAfter, time, cancellationToken);
            }
        }
        finally
        {
            if (watch is not null)
                await watch.DisposeAsync();
        }
    }

    private async Task<ProjectionStep<TState>?> LoadSnapshotAsync(StreamProjection<TState> projection, string? gap, CancellationToken cancellationToken)
    {
        if (await projection.LoadSnapshotAsync(store, cancellationToken) is { } snapshot)
            return new ProjectionStep<TState>.SnapshotLoaded(projection.State, projection.SequenceNr)
                { Hlc = snapshot.Hlc, Rebuilt = RebuiltSnapshot.EventOf(snapshot) };
        if (gap is null)
            return null;
        Replica?.RequireFullCheck();
        return new ProjectionStep<TState>.Interrupted($"{gap}, and there is no snapshot yet that covers it");
    }
}

/// <summary>One step of a <see cref="ClusterProjection{TState}"/>.</summary>
public abstract record ProjectionStep<TState>
    where TState : class
{
    private ProjectionStep()
    {
    }

    /// <summary>
    /// The state was taken from a snapshot, not from events: at the start, or because events were pruned.
    /// </summary>
    public sealed record SnapshotLoaded(TState State, long SequenceNr) : ProjectionStep<TState>
    {
        public Hlc Hlc { get; init; }

        /// <summary>Set if a node wrote this snapshot to restore the stream from its replica; otherwise null.</summary>
        public StreamRebuilt? Rebuilt { get; init; }
    }

    /// <summary>An event, as it was stored and decoded, and the state after it.</summary>
    public sealed record EventApplied(EventEnvelope Envelope, TState State) : ProjectionStep<TState>;

    /// <summary>All events that existed at the start have been delivered; later ones are new.</summary>
    public sealed record CaughtUp(TState State, long SequenceNr) : ProjectionStep<TState>;

    /// <summary>The store can't be read, and is tried again. The last state remains valid.</summary>
    public sealed record Interrupted(string Reason) : ProjectionStep<TState>;

    /// <summary>The final step: the rest of the stream needs a newer release. The last state remains valid.</summary>
    public sealed record Stalled(string Reason) : ProjectionStep<TState>;
}
