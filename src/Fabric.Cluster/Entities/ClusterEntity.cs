using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A handle to this agent's actor for one cluster entity (event-sourced state in the store that all agents share). Used on the event loop.</summary>
public abstract class ClusterEntity
{
    /// <summary>A command that has waited this long is probably obsolete. Each store call times out much sooner.</summary>
    private static readonly TimeSpan AskTimeout = TimeSpan.FromMinutes(2);

    private readonly bool _refreshFirst;
    private CommandMerger? _merger;

    private protected ClusterEntity(EntityHost host, PersistenceId id, bool refreshFirst) => (Host, Id, _refreshFirst) = (host, id, refreshFirst);

    public PersistenceId Id { get; }

    /// <summary>The sequence number of the last event in the cached state.</summary>
    public long SequenceNr { get; private protected set; }

    /// <summary>Whether the entity has received a command or a refresh.</summary>
    internal bool IsUsed { get; private set; }

    private protected EntityHost Host { get; }

    /// <summary>Why the rest of the stream needs a newer release; null if this release can read it.</summary>
    public string? StallReason { get; private set; }

    /// <summary>Executes a command, and completes when its events are stored.</summary>
    /// <param name="objectRef">The Kubernetes object that caused the command. The events refer to it.</param>
    /// <returns>Unavailable if the store does not respond, write conflicts persist, or the stream has unknown events.</returns>
    /// <exception cref="OperationCanceledException">The command is not retried, but may have been executed.</exception>
    public Task<AskResult> AskAsync(ICommand command, CancellationToken cancellationToken, ObjectRef? objectRef = null) =>
        AskAsync(command, _refreshFirst, objectRef, cancellationToken);

    /// <summary>Executes a command. Those that are sent in this way while a commit is in progress share the next one.</summary>
    /// <remarks>Not for the leader's entities, which don't read their stream before a command; see <see cref="LeaderTerm.AskAllAsync"/>.</remarks>
    /// <exception cref="OperationCanceledException">The command is not retried, but may have been executed.</exception>
    public Task<AskResult> AskMergedAsync(ICommand command, ObjectRef? objectRef, CancellationToken cancellationToken) =>
        (_merger ??= new CommandMerger(this)).AskAsync(new BatchedCommand(command, objectRef, cancellationToken));

    /// <summary>Reads the events that were appended since the last read.</summary>
    /// <returns>Replied, or Unavailable with the reason why the stream can't be read.</returns>
    public Task<AskResult> RefreshAsync(CancellationToken cancellationToken) => AskAsync(null, catchUp: true, null, cancellationToken);

    private async Task<AskResult> AskAsync(ICommand? command, bool catchUp, ObjectRef? objectRef, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        IsUsed = true;
        var completion = new TaskCompletionSource<AskResult>(TaskCreationOptions.RunContinuationsAsynchronously);
        var context = new AskContext(CorrelationId.None, AskTimeout, null, objectRef) { RefreshFirst = catchUp };
        var pendingAsk = Host.Ask(Id, command, context, result => completion.TrySetResult(result));
        using var cancelled = cancellationToken.Register(() => pendingAsk.Cancel());
        var result = await completion.Task;
        cancellationToken.ThrowIfCancellationRequested();
        StallReason = result is AskResult.Unavailable { NeedsNewerVersion: true } stalled ? stalled.Reason : null;
        return result;
    }
}

/// <inheritdoc/>
public sealed class ClusterEntity<TState> : ClusterEntity
    where TState : class
{
    internal ClusterEntity(EntityHost host, PersistenceId id, bool refreshFirst, TState initial)
        : base(host, id, refreshFirst) => State = initial;

    /// <summary>The actor's latest state.</summary>
    public TState State { get; private set; }

    /// <summary>Gives the actor a state that this node has already read from the stream, so that it need not download a large snapshot.</summary>
    public void Seed(TState state, long sequenceNr, Hlc hlc) => Host.SeedState(Id, state, sequenceNr, hlc);

    internal void SetState(TState state, long sequenceNr) => (State, SequenceNr) = (state, sequenceNr);
}
