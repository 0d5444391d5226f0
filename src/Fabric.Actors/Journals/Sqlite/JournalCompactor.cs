using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Deletes what a journal no longer needs, in steps that do not delay appends for long.</summary>
internal sealed class JournalCompactor(SqliteNodeJournal journal, JournalWriteQueue writes)
{
    // Small enough that an append waits a few milliseconds at most.
    private const int EventsPerStep = 250;
    private const int PagesPerStep = 128;

    // The storage overhead per event: its row, two index entries, and unused space in pages.
    private const int RowOverheadBytes = 130;

    public async ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken)
    {
        while (await writes.RunAsync(w => w.Prune(stream, throughSequenceNr, EventsPerStep), cancellationToken))
        {
        }
    }

    public async ValueTask<CompactionReport> CompactAsync(Retention retention, long snapshotOrdering,
        IReadOnlySet<long>? liveTexts, DateTimeOffset now, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(retention);
        var before = journal.Read(r => r.SizeBytes);
        var tally = await DropEventsAsync(retention, snapshotOrdering, now, cancellationToken);
        await writes.RunAsync(w => w.DropProjectionSnapshots(), cancellationToken);
        await writes.RunAsync(w => w.RecordCompaction(retention, now), cancellationToken);
        var texts = liveTexts is null ? 0 : await DropTextsAsync(liveTexts, cancellationToken);
        while (await writes.RunAsync(w => w.Vacuum(PagesPerStep), cancellationToken))
        {
        }
        var (first, after) = journal.Read(r => (r.FirstOrdering, r.SizeBytes));
        return new CompactionReport(tally.Dropped, texts, first, tally.Retained, tally.BlockingStream, before, after);
    }

    // Events are chosen on a reader's connection and deleted on the writer's. The selection stays valid meanwhile, because snapshots only advance.
    private async Task<Tally> DropEventsAsync(
        Retention retention, long snapshotOrdering, DateTimeOffset now, CancellationToken cancellationToken)
    {
        var tally = new Tally { Size = journal.Read(r => r.UsedBytes) };
        var oldest = now - retention.Age;
        for (var after = 0L; ;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var candidates = journal.Read(r => r.CompactionCandidates(after, EventsPerStep));
            var drop = new List<long>();
            var finished = candidates.Count < EventsPerStep;
            foreach (var candidate in candidates)
            {
                if (candidate.WallTime >= oldest && tally.Size <= retention.SizeBytes)
                {
                    finished = true;
                    break;
                }
                after = candidate.Ordering;
                if (candidate.Ordering <= snapshotOrdering && candidate.IsCovered)
                {
                    drop.Add(candidate.Ordering);
                    tally.Size -= RowOverheadBytes + candidate.PayloadBytes;
                }
                else
                {
                    CountRetained(tally, candidate, snapshotOrdering);
                }
            }
            if (drop.Count > 0)
                await writes.RunAsync(w => w.DropEvents(drop), cancellationToken);
            tally.Dropped += drop.Count;
            if (finished)
                return tally;
        }
    }

    private void CountRetained(Tally tally, CompactionCandidate candidate, long snapshotOrdering)
    {
        tally.Retained++;
        if (candidate.Ordering <= snapshotOrdering)
            tally.BlockingStream ??= journal.Read(r => r.Rows.StreamOf(candidate.Pid));
    }

    // Texts are interned strings, such as a flow's text, that events refer to by id. Live ones are still used by the snapshotted state.
    private async Task<long> DropTextsAsync(IReadOnlySet<long> live, CancellationToken cancellationToken)
    {
        var before = journal.Read(r => r.FirstOrdering is > 0 and var first ? first : r.LastOrdering + 1);
        var dropped = 0L;
        for (var after = long.MinValue; ;)
        {
            cancellationToken.ThrowIfCancellationRequested();
            var stale = journal.Read(r => r.StaleTexts(after, before, EventsPerStep));
            var dead = stale.FindAll(id => !live.Contains(id));
            if (dead.Count > 0)
                dropped += await writes.RunAsync(w => w.DropTexts(dead, before), cancellationToken);
            if (stale.Count < EventsPerStep)
                return dropped;
            after = stale[^1];
        }
    }

    private sealed class Tally
    {
        public long Size { get; set; }

        public long Dropped { get; set; }

        public long Retained { get; set; }

        public PersistenceId? BlockingStream { get; set; }
    }
}
