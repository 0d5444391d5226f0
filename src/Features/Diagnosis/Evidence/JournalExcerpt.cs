using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A feature journal's state at the start of a time range, and its events in the range.</summary>
/// <param name="DroppedUntil">Null if the whole range is retained. Otherwise the time of the oldest available state.</param>
internal sealed record JournalExcerpt(IStateSlice First, List<(DateTimeOffset At, IEvent Event)> Events, DateTimeOffset? DroppedUntil)
{
    /// <exception cref="JournalException">The journal is damaged.</exception>
    public static async Task<JournalExcerpt> ReadAsync(
        FeatureJournal journal, string nodeJournal, DateTimeOffset since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        await using var own = await journal.OpenBesideAsync(nodeJournal, cancellationToken);
        if (own is null)
            return new JournalExcerpt(journal.Empty, [], null);
        var known = await journal.AtAsync(own, since, cancellationToken);
        var first = known ?? await journal.FirstAsync(own, cancellationToken);
        var events = await own.EventsAsync(first.Ordering + 1, own.Horizon.LastOrdering, cancellationToken)
            .Select(e => (At: e.Envelope.Hlc.Time, e.Event)).TakeWhile(e => !(e.At > until)).ToListAsync(cancellationToken);
        return new JournalExcerpt(first.State, events, known is null ? await own.FirstStateTimeAsync(cancellationToken) : null);
    }
}
