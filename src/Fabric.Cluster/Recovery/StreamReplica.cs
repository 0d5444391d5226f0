using Fabric.Actors;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster;

/// <summary>This node's replica of one cluster stream. It notices when the store has lost events, and rebuilds the stream.</summary>
/// <remarks>
/// A stream's head records its last event. A checkpoint is the replica's saved state, and an audit checks the store for lost events. Used on the event loop.
/// </remarks>
public sealed class StreamReplica<TState> : IStreamReplica
    where TState : class
{
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(10);

    private readonly IReplicatedEntity<TState> _entity;
    private readonly PersistenceId _id;
    private readonly ClusterReplicas _cluster;
    private readonly Func<Task<TState?>> _readLocalState;
    private readonly RebuildLock _lock;
    private readonly CheckpointWriter<TState> _checkpoint;
    private readonly ChangeSignal _auditRequested = new();
    private StreamPosition _newest;
    // This node's newest event at its last rebuild, and the number of the resulting snapshot. While both are unchanged, nothing more is lost.
    private (StreamPosition Position, long SnapshotNr)? _merged;
    private bool _isFollowing;
    private bool _needsFullCheck;

    /// <param name="journalPosition">The last event that the node's journal has a copy of. The saved checkpoint may be older.</param>
    /// <param name="localState">The part of the state that the node's pods depend on, according to its journal; null if there is none.</param>
    public StreamReplica(
        IReplicatedEntity<TState> entity, PersistenceId id, ClusterReplicas cluster, StreamPosition journalPosition, Func<Task<TState?>> localState)
    {
        (_entity, _id, _cluster, _readLocalState) = (entity, id, cluster, localState);
        _lock = new RebuildLock(cluster.Store, id, cluster.Settings.Node.Node, cluster.Time);
        _checkpoint = new CheckpointWriter<TState>(entity, id, cluster);
        _newest = journalPosition;
        Observe(_checkpoint.Current?.Position ?? StreamPosition.Start);
    }

    /// <summary>The last known state, even from before the agent's start.</summary>
    public TState? State => _checkpoint.Current?.State;

    bool IStreamReplica.HasState => State is not null;

    public RebuildCause? DataLoss { get; private set; }

    /// <summary>Whether the node's journal has a later event than the checkpoint, as after a crash or an upgrade.</summary>
    /// <remarks>Only the position that was taken from the journal lacks a timestamp (HLC).</remarks>
    public bool IsBehindJournal => _newest.Hlc == StreamPosition.UnknownHlc;

    /// <summary>Saves checkpoints and runs audits until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        _cluster.Add(_id, this);
        try
        {
            await TaskGroup.RunAsync(token => [_checkpoint.RunAsync(token), AuditAsync(token)], cancellationToken);
        }
        finally
        {
            _cluster.Remove(_id);
        }
    }

    public void RequireFullCheck() => _needsFullCheck = true;

    public void RequestAudit() => _auditRequested.Raise();

    public void Observe(StreamPosition position)
    {
        if (position.SequenceNr >= _newest.SequenceNr)
            _newest = position;
    }

    async Task<StreamHead> IStreamReplica.ReadVerifiedHeadAsync(CancellationToken cancellationToken)
    {
        var newest = _newest;
        var head = await _cluster.Store.ReadHeadAsync(_id, cancellationToken);
        // A rollback would have ended the watch. So if the head is ahead of an uninterrupted watch, that watch merely lags.
        var isLagging = _isFollowing && head.LastSequenceNr > newest.SequenceNr && head.SnapshotSequenceNr <= newest.SequenceNr;
        if (isLagging || await FindLossAsync(head, newest, isFullCheck: false, cancellationToken) is not { } loss)
            return head;
        RequestAudit();
        throw new JournalException($"read {_id}", ClusterReplicas.Describe(_id, loss), isTransient: true);
    }

    internal void Apply(ProjectionStep<TState>? step)
    {
        switch (step)
        {
            case ProjectionStep<TState>.EventApplied applied:
                Advance(applied.State, StreamPosition.Of(applied.Envelope));
                break;
            case ProjectionStep<TState>.SnapshotLoaded snapshot:
                Advance(snapshot.State, new StreamPosition(snapshot.SequenceNr, snapshot.Hlc));
                _cluster.ObserveRebuild(_id, snapshot.Rebuilt);
                break;
            case not null:
                _isFollowing = step is ProjectionStep<TState>.CaughtUp;
                break;
        }
    }

    /// <summary>Returns once the store has all events that this node has seen.</summary>
    /// <exception cref="JournalException">The store is unavailable, or refuses the rebuild.</exception>
    internal async Task VerifyAsync(CancellationToken cancellationToken)
    {
        if (_newest.SequenceNr == 0)
            return;
        while (await CheckAsync(cancellationToken) is not null)
        {
            await Task.Delay(_cluster.RebuildDelay, _cluster.Time, cancellationToken);
            if (await CheckAsync(cancellationToken) is not null)
                await _lock.TryRunAsync(() => RebuildAsync(cancellationToken), cancellationToken);
        }
    }

    private async Task<(StreamHead Head, RebuildCause Cause)?> CheckAsync(CancellationToken cancellationToken)
    {
        // Captured before the read, because the response may lack later events although they are not lost.
        var (newest, isFullCheck) = (_newest, _needsFullCheck);
        var head = await _cluster.Store.ReadHeadAsync(_id, cancellationToken);
        DataLoss = await FindLossAsync(head, newest, isFullCheck, cancellationToken);
        if (isFullCheck && DataLoss is null)
            _needsFullCheck = false;
        _cluster.ReportLoss();
        return DataLoss is { } cause ? (head, cause) : null;
    }

    private async Task<RebuildCause?> FindLossAsync(StreamHead head, StreamPosition newest, bool isFullCheck, CancellationToken cancellationToken)
    {
        try
        {
            if (_merged != (newest, head.SnapshotSequenceNr) && !await _cluster.Store.IncludesAsync(head, newest, cancellationToken))
                return head.LastSequenceNr == 0 ? RebuildCause.Deleted : RebuildCause.RolledBack;
            return isFullCheck && await StreamAudit.HasGapAsync(_cluster.Store, head, cancellationToken) ? RebuildCause.Incomplete : null;
        }
        catch (JournalException e) when (e.IsIncomplete)
        {
            return RebuildCause.Incomplete;
        }
    }

    private async Task RebuildAsync(CancellationToken cancellationToken)
    {
        var (replica, newest) = (_checkpoint.Current, _newest);
        var identity = await _cluster.Identity.ReadAsync(replica?.Store);
        if (await CheckAsync(cancellationToken) is not var (head, cause))
            return;
        var localState = replica?.Position.SequenceNr == newest.SequenceNr ? null : await _readLocalState();
        if (replica?.Store is { } savedIdentity && identity.IsDifferentCluster(savedIdentity))
            (replica, localState) = (null, null);
        var rebuilder = new StreamRebuilder<TState>(_entity, _cluster.Store, _cluster.Settings, _cluster.Time);
        if (await rebuilder.RebuildAsync(head, cause, replica, localState, newest.SequenceNr, cancellationToken) is { } snapshotNr)
            _merged = (newest, snapshotNr);
    }

    private async Task AuditAsync(CancellationToken cancellationToken)
    {
        for (var seen = _auditRequested.Count; ;)
        {
            await _auditRequested.WaitAsync(seen, DataLoss is null ? null : RetryDelay, _cluster.Time, cancellationToken);
            seen = _auditRequested.Count;
            try
            {
                // Skip this while the watch is interrupted: the stream is verified before the watch resumes.
                if (_isFollowing)
                    await VerifyAsync(cancellationToken);
            }
            catch (JournalException e)
            {
                // The stream's watch already reports an unavailable store.
                if (DataLoss is not null)
                    _cluster.Settings.Log.LogWarning("{Stream} could not be rebuilt yet: {Reason}", _id, e.Reason);
            }
        }
    }

    private void Advance(TState state, StreamPosition position)
    {
        _checkpoint.Advance(state, position);
        Observe(position);
    }
}

/// <summary>The part of <see cref="StreamReplica{TState}"/> that does not depend on the state's type.</summary>
internal interface IStreamReplica
{
    /// <summary>Why the stream needs a rebuild; null if it does not.</summary>
    RebuildCause? DataLoss { get; }

    bool HasState { get; }

    /// <summary>Notes an event that this node has read or written.</summary>
    void Observe(StreamPosition position);

    /// <summary>Makes the next check read the whole stream.</summary>
    void RequireFullCheck();

    void RequestAudit();

    /// <exception cref="JournalException">The store is unavailable, or lacks events that this node has seen.</exception>
    Task<StreamHead> ReadVerifiedHeadAsync(CancellationToken cancellationToken);
}
