namespace Fabric.Actors;

/// <summary>Copies a range of a journal, with the snapshots of the whole journal's state.</summary>
/// <remarks>Damaged rows never get a valid checksum, so they remain detectable.</remarks>
internal sealed class JournalCopier(JournalReader source, JournalBuilder destination, JournalRange range, IJournalRewriter? rewriter)
{
    private static readonly byte[] s_emptyJson = "{}"u8.ToArray();

    public void Run(CancellationToken cancellationToken)
    {
        Snapshot[] states = [.. source.StateSnapshots(range.After, range.Through).Prepend(range.State).OfType<Snapshot>()];
        if (rewriter is not null)
            Prescan(states, cancellationToken);
        foreach (var (text, last, isIntact) in source.Texts((id, _) => range.Texts?.Contains(id) != false))
            destination.AddText(rewriter?.RewriteText(text) ?? text, Math.Min(last, range.Through), isIntact);
        foreach (var e in Events(cancellationToken))
            destination.AddEvent(rewriter is null ? e : Rewrite(e));
        foreach (var state in states)
            destination.AddState(rewriter?.RewriteSnapshot(state) ?? state);
        destination.Finish(source.Level, Math.Max(range.After, Math.Min(source.DroppedThrough, range.Through)), range.Through);
    }

    private void Prescan(Snapshot[] states, CancellationToken cancellationToken)
    {
        foreach (var state in states)
            rewriter!.Prescan(state);
        foreach (var e in Events(cancellationToken))
        {
            if (e.IsIntact)
                rewriter!.Prescan(e);
        }
    }

    private IEnumerable<EventEnvelope> Events(CancellationToken cancellationToken)
    {
        source.ByOrdering.Reset();
        var events = source.ByOrdering.Bind(1, range.After + 1);
        while (events.Step() && events.Int64(0) <= range.Through)
        {
            cancellationToken.ThrowIfCancellationRequested();
            yield return source.Rows.ReadUnverifiedEvent(events);
        }
        events.Reset();
    }

    // A damaged payload can't be redacted reliably, so the copy omits it.
    private EventEnvelope Rewrite(EventEnvelope e)
    {
        if (e.IsIntact)
            return rewriter!.RewriteEvent(e).WithChecksum();
        var emptied = rewriter!.RewriteEvent(e with { Payload = s_emptyJson, ObjectRef = null });
        return emptied with { Crc32C = ~emptied.Checksum() };
    }
}
