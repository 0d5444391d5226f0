using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Snapshots a cluster stream's state into this node's journal, as the starting point for replaying the events that are copied there.</summary>
/// <remarks>Lives on the event loop.</remarks>
public sealed class StreamStateRecorder<TState>(FollowedStream<TState> stream, NodeProjection projection, TimeProvider time, ILogger log)
    where TState : class
{
    // The state of a thousand nodes takes hundreds of kB, and the journal keeps each snapshot as long as the events around it.
    private static readonly TimeSpan SnapshotInterval = TimeSpan.FromDays(1);

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(10);

    private (PersistenceId Source, long SequenceNr, TState State)? _followed;
    private (long SequenceNr, long CopiedEvents, DateTimeOffset At)? _stored;

    /// <summary>Receives each new state once the stream's reader has caught up. The first state, and one after skipped events, may need a snapshot.</summary>
    public async Task OnStateAsync(PersistenceId source, long sequenceNr, TState state)
    {
        var isNext = _followed is { } before && sequenceNr - before.SequenceNr is 0 or 1;
        _followed = (source, sequenceNr, state);
        if (!isNext)
            await StoreAsync(isDue: false, CancellationToken.None);
    }

    /// <summary>
    /// Checks periodically, until cancelled, whether the copy of an event is missing, and if so stores the state. The write may have failed or compaction may
    /// have dropped the copy, and the next event may be days away.
    /// </summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            await Task.Delay(PollInterval, time, cancellationToken);
            await StoreAsync(isDue: false, cancellationToken);
        }
    }

    /// <summary>To be called whenever a snapshot of the node's state was stored.</summary>
    public Task SnapshotIfDueAsync(CancellationToken cancellationToken) => StoreAsync(
        isDue: _stored is { } stored && _followed is { } followed
            && (time.GetUtcNow() - stored.At >= SnapshotInterval || followed.SequenceNr - stored.SequenceNr > stream.SizeOf(followed.State)),
        cancellationToken);

    /// <summary>Stores the state if that is due, or if it does not follow from the stored one and the copied events.</summary>
    private async Task StoreAsync(bool isDue, CancellationToken cancellationToken)
    {
        if (_followed is not { } followed)
            return;
        try
        {
            _stored ??= await ReadAsync(followed.Source, cancellationToken);
            var copies = (await projection.Journal.ReadHeadAsync(ClusterObserver.Id(followed.Source), cancellationToken)).LastSequenceNr;
            if (!isDue && _stored is { } stored && followed.SequenceNr - stored.SequenceNr <= copies - stored.CopiedEvents
                && await HasCopiesAsync(followed.Source, stored.CopiedEvents, copies, cancellationToken))
                return;
            // A snapshot needs an event to refer to. A new node whose disk does not answer yet has none.
            if (projection.Journal.LastOrdering is not (> 0 and var ordering))
                return;
            var state = new FollowedState<TState>(followed.Source, followed.SequenceNr, copies, followed.State);
            await projection.Journal.SaveSnapshotAsync(stream.ToSnapshot(state, ordering, projection.State.Hlc), cancellationToken);
            _stored = (followed.SequenceNr, copies, time.GetUtcNow());
        }
        catch (JournalException e)
        {
            log.LogWarning("the state of {Stream} could not be journalled, so its history may have a gap: {Reason}", followed.Source, e.Message);
        }
    }

    /// <summary>Whether all copies after the stored state exist. Compaction drops the oldest first, so checking the first is enough.</summary>
    private async Task<bool> HasCopiesAsync(PersistenceId source, long stored, long last, CancellationToken cancellationToken)
    {
        if (last == stored)
            return true;
        await foreach (var copy in projection.Journal.ReadAsync(ClusterObserver.Id(source), stored + 1, cancellationToken))
            return copy.SequenceNr == stored + 1;
        return false;
    }

    private async Task<(long, long, DateTimeOffset)?> ReadAsync(PersistenceId source, CancellationToken cancellationToken)
    {
        var snapshot = await projection.Journal.ReadSnapshotAsync(stream.Id, cancellationToken);
        return stream.Read(snapshot) is { } stored && stored.Source == source
            ? (stored.SequenceNr, stored.Copies, snapshot!.Hlc.Time)
            : null;
    }
}
