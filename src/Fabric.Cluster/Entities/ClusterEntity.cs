using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>One of the cluster's entities, as this agent's actor for it knows it. Used on the event loop.</summary>
public abstract class ClusterEntity
{
    /// <summary>A command that takes longer is hardly still wanted. The store's own deadlines end each of its calls much sooner.</summary>
    private static readonly TimeSpan AskWithin = TimeSpan.FromMinutes(2);

    private readonly EntityHost _host;
    private readonly bool _readsFirst;

    private protected ClusterEntity(EntityHost host, PersistenceId id, bool readsFirst) => (_host, Id, _readsFirst) = (host, id, readsFirst);

    public PersistenceId Id { get; }

    /// <summary>The last event that the known state includes.</summary>
    public long SequenceNr { get; private protected set; }

    /// <summary>Whether it has been asked anything.</summary>
    internal bool IsUsed { get; private set; }

    /// <summary>Why only a newer version can read the stream further; null if this one can.</summary>
    public string? Stall { get; private set; }

    /// <summary>Carries a command out; the answer comes when its events are in the store.</summary>
    /// <param name="objectRef">The Kubernetes object that asks for it; the events name it.</param>
    /// <returns>
    /// Unavailable if the store does not answer, or others keep writing, or the stream holds unknown events.
    /// </returns>
    /// <exception cref="OperationCanceledException">Cancelled. The command is not tried again, but may have been carried out.</exception>
    public Task<AskResult> AskAsync(ICommand command, CancellationToken cancellationToken, ObjectRef? objectRef = null) =>
        AskAsync(command, _readsFirst, objectRef, cancellationToken);

    /// <summary>Reads what has been appended since the last look.</summary>
    /// <returns>Replied, or Unavailable with the reason why the stream can't be read.</returns>
    public Task<AskResult> RefreshAsync(CancellationToken cancellationToken) => AskAsync(null, readsOn: true, null, cancellationToken);

    private async Task<AskResult> AskAsync(ICommand? command, bool readsOn, ObjectRef? objectRef, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        IsUsed = true;
        var answer = new TaskCompletionSource<AskResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        var context = new AskContext(CorrelationId.None, AskWithin, null, objectRef) { ReadsOn = readsOn };
        var asker = _host.Ask(Id, command, context, result => answer.TrySetResult(result));
        using var cancelled = cancellationToken.Register(() => asker.GiveUp());
        var result = await answer.Task;
        cancellationToken.ThrowIfCancellationRequested();
        Stall = result is AskResult.Unavailable { NeedsNewerVersion: true } stalled ? stalled.Reason : null;
        return result;
    }
}

/// <inheritdoc/>
public sealed class ClusterEntity<TState> : ClusterEntity
    where TState : class
{
    internal ClusterEntity(EntityHost host, PersistenceId id, bool readsFirst, TState initial)
        : base(host, id, readsFirst) => State = initial;

    /// <summary>The newest state that the actor has reached.</summary>
    public TState State { get; private set; }

    internal void Reached(TState state, long sequenceNr) => (State, SequenceNr) = (state, sequenceNr);
}
