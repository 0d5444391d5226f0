namespace Fabric.Actors;

/// <summary>Copies a range of a journal, with the snapshots of the whole journal's state.</summary>
/// <remarks>Damaged rows never get a valid checksum, so they remain detectable.</remarks>
internal sealed class JournalCopier(JournalReader from, JournalBuilder to, JournalRange range, IJournalRewriter? rewriter)
{
    private static readonly byte[] s_emptyJson = "{}"u8.ToArray();

    public void Run(CancellationToken cancellationToken)
    {
        Snapshot[] states = [.. from.StateSnapshots(range.After, range.Through).Prepend(range.State).OfType<Snapshot>()];
        if (rewriter is not null)
            Learn(states, cancellationToken);
        foreach (var (text, last, isIntact) in from.Texts((id, _) => range.Texts?.Contains(id) != false))
            to.AddText(rewriter?.Text(text) ?? text, Math.Min(last, range.Through), isIntact);
        foreach (var e in Events(cancellationToken))
            to.AddEvent(rewriter is null ? e : Rewritten(e));
        foreach (var state in states)
            to.AddState(rewriter?.Snapshot(state) ?? state);
        to.Finish(from.Level, Math.Max(range.After, Math.Min(from.DroppedThrough, range.Through)), range.Through);
    }

    private void Learn(Snapshot[] states, CancellationToken cancellationToken)
    {
        foreach (var state in states)
            rewriter!.Learn(state);
        foreach (var e in Events(cancellationToken))
        {
            if (e.IsIntact)
                rewriter!.Learn(e);
        }
    }

    private IEnumerable<EventEnvelope> Events(CancellationToken cancellationToken)
    {
        from.ByOrdering.Reset();
        var events = from.ByOrdering.Bind(1, range.After + 1);
        while (events.Step() && events.Int64(0) <= range.Through)
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return from.Rows.Stored(events);
        }
        events.Reset();
    }

    // A damaged payload can't be redacted reliably, so the copy omits it.
    private EventEnvelope Rewritten(EventEnvelope e)
    {
        if (e.IsIntact)
            return rewriter!.Event(e).Sealed();
        var emptied = rewriter!.Event(e with { Payload = s_emptyJson, ObjectRef = null });
        return emptied with { Crc32C = ~emptied.Checksum() };
    }
}
