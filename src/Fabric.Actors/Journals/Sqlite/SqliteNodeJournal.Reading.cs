using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Messages;

namespace Fabric.Actors;

public sealed partial class SqliteNodeJournal
{
    public ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        ReadInline(r => r.Rows.ReadHead(stream), cancellationToken);

    public ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        ReadInline(r => r.Rows.ReadSnapshot(stream, long.MaxValue), cancellationToken);

    public ValueTask<Snapshot?> ReadSnapshotAtAsync(
        PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) =>
        ReadInline(r => r.Rows.ReadSnapshot(stream, throughSequenceNr), cancellationToken);

    public ValueTask<JournalExtent> ReadExtentAsync(CancellationToken cancellationToken) =>
        ReadInline(r => r.ReadExtent(), cancellationToken);

    public ValueTask<ImmutableDictionary<long, string>> ReadTextsAsync(
        IReadOnlyCollection<long> ids, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(ids);
        return ReadInline(r =>
        {
            var found = ImmutableDictionary.CreateBuilder<long, string>();
            r.ReadTexts(ids, found);
            return found.ToImmutable();
        }, cancellationToken);
    }

    /// <inheritdoc cref="JournalReader.Texts"/>
    public ValueTask<List<StoredText>> FindTextsAsync(Func<long, long, bool> isWanted, CancellationToken cancellationToken) =>
        ReadInline(r => r.Texts(isWanted).ToList(), cancellationToken);

    /// <summary>Counts what the journal holds, in one pass over all events.</summary>
    public ValueTask<JournalSummary> SummarizeAsync(CancellationToken cancellationToken) => ReadInline(r => r.Summary(), cancellationToken);

    /// <summary>Visits the event headers in an inclusive range of positions, in order.</summary>
    public ValueTask ScanAsync(long from, long through, Action<EventHeader> visit, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        using var rented = Rent();
        rented.Reader.Scan(from, through, visit);
        return ValueTask.CompletedTask;
    }

    /// <summary>The events at these journal positions, in the order given; null if one of them is not in the journal.</summary>
    public ValueTask<ImmutableArray<EventEnvelope>?> ReadAtPositionsAsync(IReadOnlyCollection<long> orderings, CancellationToken cancellationToken) =>
        orderings.Count == 0 ? new(ImmutableArray<EventEnvelope>.Empty) : ReadInline(r => r.ReadAtPositions(orderings), cancellationToken);

    /// <summary>Writes a range of the journal, as it is now, into a new file for reading (docs/journal-format.md, copies).</summary>
    /// <param name="rewriter">Changes the copy's content; null for an exact copy.</param>
    /// <exception cref="JournalException">The journal has unreadable pages, or the copy can't be written.</exception>
    public ValueTask CopyAsync(string path, JournalRange range, IJournalRewriter? rewriter, CancellationToken cancellationToken)
    {
        using var rented = Rent();
        using var copy = new JournalBuilder(path);
        new JournalCopier(rented.Reader, copy, range, rewriter).Run(cancellationToken);
        return ValueTask.CompletedTask;
    }

    /// <inheritdoc/>
    /// <remarks>Besides checksums, it checks that no event is missing between two others, and that the newest one is there.</remarks>
    public async IAsyncEnumerable<EventEnvelope> ReadAsync(
        PersistenceId stream, long fromSequenceNr, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await ValueTask.CompletedTask;
        using var rented = Rent();
        var reader = rented.Reader;
        var head = reader.Rows.ReadHead(stream);
        if (head.LastSequenceNr == 0 || reader.Rows.Streams.Find(stream.Value) is not { } pid)
            yield break;
        var events = reader.ByStream.Bind(1, pid).Bind(2, fromSequenceNr);
        var previous = Math.Max(fromSequenceNr - 1, 0);
        var prunable = head.SnapshotSequenceNr;
        while (events.Step())
        {
            cancellationToken.ThrowIfCancellationRequested();
            var e = reader.Rows.ReadEvent(events);
            if (e.Stream != stream || e.SequenceNr != previous + 1 && !(prunable >= e.SequenceNr - 1))
                throw MissingEventsError(reader, stream, previous + 1, e.SequenceNr - 1);
            previous = e.SequenceNr;
            prunable = 0;
            yield return e;
        }
        if (previous < head.LastSequenceNr && prunable < head.LastSequenceNr)
            throw MissingEventsError(reader, stream, previous + 1, head.LastSequenceNr);
    }

    /// <inheritdoc/>
    /// <remarks>Besides checksums, it checks that no event is missing after the last one that was ever dropped.</remarks>
    public async IAsyncEnumerable<EventEnvelope> ReadAllAsync(
        long fromOrdering, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await ValueTask.CompletedTask;
        using var rented = Rent();
        var reader = rented.Reader;
        var completeAfter = Math.Max(reader.DroppedThrough, fromOrdering - 1);
        var events = reader.ByOrdering.Bind(1, fromOrdering);
        var previous = Math.Max(fromOrdering - 1, 0);
        while (events.Step())
        {
            cancellationToken.ThrowIfCancellationRequested();
            var e = reader.Rows.ReadEvent(events);
            if (e.Ordering > completeAfter + 1 && e.Ordering != previous + 1)
                throw reader.Rows.Damaged($"orderings {Math.Max(previous, completeAfter) + 1} to {e.Ordering - 1} are missing");
            previous = e.Ordering;
            yield return e;
        }
    }

    /// <summary>The position of the newest event whose append included this interned string; null if the id is unknown.</summary>
    public ValueTask<long?> ReadTextOrderingAsync(long id, CancellationToken cancellationToken) =>
        ReadInline(r => r.LastOrderingOf(id), cancellationToken);

    private static JournalException MissingEventsError(JournalReader reader, PersistenceId stream, long first, long last) =>
        reader.Rows.Damaged($"{stream}: events {first} to {last} are missing");

    private ValueTask<T> ReadInline<T>(Func<JournalReader, T> read, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return ValueTask.FromResult(Read(read));
    }

    internal T Read<T>(Func<JournalReader, T> read)
    {
        using var rented = Rent();
        return read(rented.Reader);
    }

    private RentedReader Rent()
    {
        var blocksWriter = BeginReading();
        try
        {
            return new RentedReader(this, _readers.Take(), blocksWriter);
        }
        catch
        {
            if (blocksWriter)
                EndReading();
            throw;
        }
    }

    private readonly struct RentedReader(SqliteNodeJournal owner, JournalReader reader, bool blocksWriter) : IDisposable
    {
        public JournalReader Reader { get; } = reader;

        public void Dispose()
        {
            owner._readers.Return(Reader);
            if (blocksWriter)
                owner.EndReading();
        }
    }

    /// <summary>For each interned string, the position of the newest event whose append included it. Unknown ids are omitted.</summary>
    public ValueTask<ImmutableDictionary<long, long>> ReadTextOrderingsAsync(
        IReadOnlyCollection<long> ids, CancellationToken cancellationToken) => ReadInline(r =>
        {
            var found = ImmutableDictionary.CreateBuilder<long, long>();
            r.ReadTextOrderings(ids, found);
            return found.ToImmutable();
        }, cancellationToken);

    /// <summary>The sequence number of a stream's first snapshot at or after <paramref name="fromSequenceNr"/>; null if there is none.</summary>
    public ValueTask<long?> FindSnapshotAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken) =>
        ReadInline(r => r.FindFirstSnapshot(stream, fromSequenceNr), cancellationToken);

    /// <summary>The streams whose names begin with the prefix, ordered by name. Some may have nothing left but their name.</summary>
    public ValueTask<ImmutableArray<PersistenceId>> FindStreamsAsync(string prefix, CancellationToken cancellationToken) =>
        ReadInline(r => r.Streams(prefix), cancellationToken);

    public ValueTask<ImmutableArray<EventEnvelope>> FindAsync(EventSearch search, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(search);
        return ReadInline(r => r.Find(search), cancellationToken);
    }

    /// <summary>How many events a search finds, without reading them.</summary>
    public ValueTask<long> CountAsync(EventSearch search, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(search);
        return ReadInline(r => r.Count(search), cancellationToken);
    }
}
