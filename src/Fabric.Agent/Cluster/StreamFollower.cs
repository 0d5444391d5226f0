using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Agent.Cluster;

/// <summary>Follows one event stream of the cluster store, and copies its events into the node's journal. It acts on the state once caught up.</summary>
/// <remarks>
/// The follower stops at an event that this version does not know, keeps its last state, and reports that. Lives on the event loop.
/// </remarks>
public abstract class StreamFollower
{
    /// <summary>Why this version can't read the stream further, or null.</summary>
    public string? StallReason { get; protected set; }

    /// <summary>Follows until cancelled.</summary>
    public abstract Task RunAsync(FollowContext context, CancellationToken cancellationToken);

    /// <summary>Called after a snapshot of the node's state was stored.</summary>
    public abstract Task SnapshotStoredAsync(CancellationToken cancellationToken);
}

/// <inheritdoc/>
/// <param name="history">How the node's journal stores the stream's states, for history queries; null if it does not store them.</param>
/// <param name="inUse">
/// For a stream without history: derives the state that the node's pods depend on. A rebuild of the cluster store adds that state if this node's replica of the
/// stream is older than its journal.
/// </param>
public class StreamFollower<TState>(
    IReplicatedEntity<TState> entity, PersistenceId id, FollowedStream<TState>? history = null, Func<NodeState, TState?>? inUse = null) : StreamFollower
    where TState : class
{
    private readonly Dictionary<string, Causation> _causes = new(StringComparer.Ordinal);
    private Causation? _lastCause;
    private StreamStateRecorder<TState>? _recorder;

    public PersistenceId Id { get; } = id;

    /// <summary>The state as far as the stream has been read; null until its end was reached for the first time.</summary>
    public TState? State { get; private set; }

    /// <summary>The sequence number of the last event that was read.</summary>
    public long SequenceNr { get; private set; }

    /// <summary>The hybrid logical clock (HLC) timestamp of that event.</summary>
    protected Hlc Hlc { get; private set; }

    public override async Task RunAsync(FollowContext context, CancellationToken cancellationToken)
    {
        _recorder = history is null ? null : new(history, context.Projection, context.Time, context.Log);
        // The position of the last event copied into the node's journal. Its timestamp is unknown until that copy has been read.
        var journalled = new StreamPosition(context.Projection.State.Observed.GetValueOrDefault(Id), StreamPosition.UnknownHlc);
        var replica = new StreamReplica<TState>(entity, Id, context.Replicas, journalled, () => ReadInUseAsync(context.Projection, cancellationToken));
        await TaskGroup.RunAsync(
            token => [replica.RunAsync(token), FollowAsync(context, replica, token), .. _recorder is null ? [] : (Task[])[_recorder.RunAsync(token)]],
            cancellationToken);
    }

    public override Task SnapshotStoredAsync(CancellationToken cancellationToken) => _recorder?.SnapshotIfDueAsync(cancellationToken) ?? Task.CompletedTask;

    private async Task FollowAsync(FollowContext context, StreamReplica<TState> replica, CancellationToken cancellationToken)
    {
        if (replica.IsBehindJournal && await context.Copies.ReadLastAsync(Id, cancellationToken) is { } copied)
            replica.Observe(copied);
        var projection = new ClusterProjection<TState>(entity, Id, context.Store, context.Catalog, context.Time) { Replica = replica };
        await foreach (var step in projection.FollowAsync(cancellationToken))
        {
            switch (step)
            {
                case ProjectionStep<TState>.EventApplied applied:
                    context.Connectivity.RecordSuccess(Id.ToString());
                    (SequenceNr, Hlc) = (applied.Envelope.SequenceNr, applied.Envelope.Hlc);
                    if (IsRelevant(applied.Envelope.Event!))
                    {
                        await context.Copies.CopyAsync(applied.Envelope);
                        RecordCause(applied.Envelope);
                    }
                    if (State is not null)
                    {
                        OnEvent(applied.Envelope.Event!, State);
                        await ApplyStateAsync(applied.State, context.Connectivity);
                    }
                    break;
                case ProjectionStep<TState>.CaughtUp caughtUp:
                    context.Connectivity.RecordSuccess(Id.ToString());
                    SequenceNr = caughtUp.SequenceNr;
                    await ApplyStateAsync(caughtUp.State, context.Connectivity);
                    break;
                case ProjectionStep<TState>.SnapshotLoaded loaded:
                    (SequenceNr, Hlc) = (loaded.SequenceNr, loaded.Hlc);
                    if (loaded.Rebuilt is { } rebuilt)
                        await context.Copies.CopyAsync(Id, loaded.SequenceNr, loaded.Hlc, rebuilt);
                    // A snapshot does not show which events caused its state, only that the state was reached by then.
                    _causes.Clear();
                    _lastCause = new Causation(Id, loaded.SequenceNr);
                    if (State is not null)
                        await ApplyStateAsync(loaded.State, context.Connectivity);
                    break;
                case ProjectionStep<TState>.Interrupted interrupted:
                    context.Connectivity.RecordFailure(Id.ToString(), interrupted.Reason);
                    break;
                case ProjectionStep<TState>.Stalled stalled:
                    context.Connectivity.RecordSuccess(Id.ToString());
                    StallReason = stalled.Reason;
                    context.Log.LogError("stream {Stream} can't be followed, so its last known state stays in effect: {Reason}", Id, stalled.Reason);
                    break;
            }
        }
        // Keep running: the end of this task would end the other followers.
        await Task.Delay(Timeout.InfiniteTimeSpan, context.Time, cancellationToken);
    }

    private async Task<TState?> ReadInUseAsync(NodeProjection projection, CancellationToken cancellationToken)
    {
        // A node without running pods reports no state in use: its journal may be from an earlier cluster.
        if (!projection.State.Ports.Values.Any(port => port.IsDesired && !port.IsOrphaned))
            return null;
        if (history is null)
            return inUse?.Invoke(projection.State);
        var past = await PastStreams.ReadAsync(projection.Journal, history, projection.Journal.LastOrdering, cancellationToken);
        return past?.Source == Id ? past.State : null;
    }

    /// <summary>Whether this node acts on such an event, so that its journal needs a copy.</summary>
    protected virtual bool IsRelevant(IEvent e) => true;

    /// <summary>The key, such as a node's name, under which <see cref="CauseOf"/> finds this event; null if it is never looked up.</summary>
    protected virtual string? SubjectOf(IEvent e) => null;

    /// <summary>Called for each event after the follower has caught up, with the state before that event.</summary>
    protected virtual void OnEvent(IEvent e, TState before)
    {
    }

    /// <summary>Acts on a state: the first one at the stream's end, then each later one. Then <see cref="StoreConnectivity.Changes"/> is raised.</summary>
    protected virtual Task OnStateAsync(TState state) => Task.CompletedTask;

    /// <summary>The last event about a subject; without a subject, the last event that was recorded. Null if there is none.</summary>
    public Causation? CauseOf(string? subject = null) =>
        subject is not null && _causes.TryGetValue(subject, out var cause) ? cause : _lastCause;

    private void RecordCause(EventEnvelope envelope)
    {
        _lastCause = new Causation(Id, envelope.SequenceNr);
        if (SubjectOf(envelope.Event!) is { } subject)
            _causes[subject] = _lastCause;
    }

    private async Task ApplyStateAsync(TState state, StoreConnectivity connectivity)
    {
        State = state;
        await OnStateAsync(state);
        if (_recorder is not null)
            await _recorder.OnStateAsync(Id, SequenceNr, state);
        connectivity.Changes.Raise();
    }
}

/// <summary>The services that all followers of cluster streams share.</summary>
public sealed record FollowContext(IClusterStore Store, ClusterReplicas Replicas, EventCatalog Catalog, NodeProjection Projection, ClusterEventCopies Copies,
    StoreConnectivity Connectivity, WorkQueues Queues, ILogger<StreamFollower> Log)
{
    public TimeProvider Time => Queues.Time;
}
