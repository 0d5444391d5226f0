using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Writes the changes of a feature's part of the node state (its slice) into the node's journal, through <see cref="ClusterObserver"/>. Lives on the event
/// loop.
/// </summary>
/// <param name="projection">Must be loaded already.</param>
/// <param name="source">The feature's stream, which has no other writer.</param>
/// <param name="withSequenceNr">Returns the event with its source stream and sequence number set.</param>
public sealed class SliceWriter<TSlice, TEvent>(
    IEntityHost host, NodeProjection projection, PersistenceId source, Func<TEvent, PersistenceId, long, TEvent> withSequenceNr)
    where TSlice : IStateSlice
    where TEvent : class, IObservedEvent
{
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(10);

    private TEvent? _unconfirmed;
    private long _lastSequenceNr = projection.State.Observed.GetValueOrDefault(source);

    /// <summary>The slice including all confirmed writes. <see cref="NodeProjection"/> may lag behind it briefly.</summary>
    public TSlice State { get; set; } = projection.State.Slice<TSlice>();

    /// <summary>Whether <see cref="RepeatLimiter"/> delays the writes.</summary>
    public bool IsThrottled => projection.RepeatLimiter.LoopingStreams.Contains(source);

    /// <summary>Writes a change, or as much of it as possible.</summary>
    /// <param name="diff">Computes the events that turn <see cref="State"/> into the desired state.</param>
    /// <returns>Null if all events were written; else the error message.</returns>
    public async Task<string?> WriteAsync(Func<TSlice, IEnumerable<TEvent>> diff)
    {
        // Repeat an append with an unknown outcome unchanged. The observer deduplicates by sequence number.
        if (_unconfirmed is { } unconfirmed && await AppendAsync(unconfirmed) is { } retryFault)
            return retryFault;
        await projection.RepeatLimiter.WaitAsync(source);
        // A large change has many events, and the reconcilers would plan everything again after each.
        using var deferral = projection.DeferChanged();
        foreach (var change in diff(State))
        {
            if (await AppendAsync(withSequenceNr(change, source, _lastSequenceNr + 1)) is { } fault)
                return fault;
            projection.RepeatLimiter.RecordWrite(source, () => NodeEvents.Catalog.Encode(withSequenceNr(change, source, 1)));
        }
        return null;
    }

    private async Task<string?> AppendAsync(TEvent change)
    {
        _unconfirmed = change;
        var reply = await host.AskAsync(ClusterObserver.Id(source), new ClusterObserver.Observe(change), new AskContext(CorrelationId.None, WriteTimeout));
        if (reply is not AskResult.Replied)
            return reply is AskResult.Unavailable unavailable ? unavailable.Reason : $"{reply}";
        (_unconfirmed, _lastSequenceNr, State) = (null, change.SequenceNr, (TSlice)State.Apply(change));
        return null;
    }
}
