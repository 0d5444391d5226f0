using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A feature journal's state at the start of a time range, and its events in the range.</summary>
/// <param name="DroppedUntil">Null if the whole range is retained. Otherwise the time of the oldest available state.</param>
internal sealed record JournalExcerpt(IStateSlice InitialState, List<(DateTimeOffset At, IEvent Event)> Events, DateTimeOffset? DroppedUntil)
{
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<JournalExcerpt> ReadAsync(
        FeatureJournal journal, string nodeJournal, DateTimeOffset since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        await using var history = await journal.OpenSiblingAsync(nodeJournal, cancellationToken);
        if (history is null)
            return new JournalExcerpt(journal.Empty, [], null);
        var stateAtStart = await journal.StateAtAsync(history, since, cancellationToken);
        var first = stateAtStart ?? await journal.EarliestStateAsync(history, cancellationToken);
        var events = await history.ReadEventsAsync(first.Ordering + 1, history.Extent.LastOrdering, cancellationToken)
            .Select(e => (At: e.Envelope.Hlc.Time, e.Event)).TakeWhile(e => !(e.At > until)).ToListAsync(cancellationToken);
        return new JournalExcerpt(first.State, events, stateAtStart is null ? await history.FirstStateTimeAsync(cancellationToken) : null);
    }
}
