using System.Collections.Immutable;
using System.Threading.Channels;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>A node's journal in one SQLite file with a write-ahead log (docs/journal-format.md).</summary>
/// <remarks>
/// One connection writes (<see cref="JournalWriteQueue"/>). Reads have their own connections and never block an append. Each read sees one state of the
/// file until it ends; finish or dispose of an enumeration, or the WAL can't be reset. One process writes a file; any number may read it.
/// </remarks>
public sealed partial class SqliteNodeJournal : INodeJournal
{
    private readonly Lock _gate = new();
    private readonly BatchFeed _feed = new();
    private readonly string _path;
    private readonly JournalReaderPool _readers;
    private volatile JournalWriteQueue? _writes;
    private int _disposed;

    private SqliteNodeJournal(string path) => (_path, _readers) = (path, new JournalReaderPool(path));

    public bool IsReadOnly => _writes is null && _diskFault is null;

    public long LastOrdering => _writes?.Writer.LastOrdering ?? Read(r => r.LastOrdering);

    public int Level => _writes?.Writer.Level ?? Read(r => r.Level);

    /// <summary>Opens the journal for writing, and creates the file if it is missing.</summary>
    /// <exception cref="JournalException">
    /// Not transient: the file is truncated, damaged, not a journal, or of a newer format, and the message says what was found. Set it aside with its
    /// <c>-wal</c> and <c>-shm</c> files before making a new one. Transient: the file can't be reached now.
    /// </exception>
    public static SqliteNodeJournal Open(string path)
    {
        var full = Path.GetFullPath(path);
        var journal = new SqliteNodeJournal(full);
        journal.StartWriter(JournalFile.OpenWriter(full));
        return journal;
    }

    /// <summary>Opens a journal that another process may be writing, or a copy of one (with its <c>-wal</c> file if there is one).</summary>
    /// <remarks>Appends, snapshots, deletions and <see cref="Follow"/> throw <see cref="InvalidOperationException"/>.</remarks>
    /// <exception cref="JournalException">As in <see cref="Open"/>; a missing file is not created.</exception>
    public static SqliteNodeJournal OpenReadOnly(string path)
    {
        var journal = new SqliteNodeJournal(Path.GetFullPath(path));
        journal._readers.Open();
        return journal;
    }

    public ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken)
    {
        AppendRules.Check(append);
        if (_diskFault is not null && TryStartWriter() is { } fault)
            return ValueTask.FromResult<AppendOutcome>(new AppendOutcome.Unknown(fault));
        var writer = Writer();
        // After this line the token is ignored. The caller gets the append's outcome, because a late answer is better than an unknown one.
        cancellationToken.ThrowIfCancellationRequested();
        return writer.AppendAsync(append);
    }

    public ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        AppendRules.Check(snapshot);
        return OnWriterAsync(w => w.SaveSnapshot(snapshot), cancellationToken);
    }

    public ValueTask RaiseLevelAsync(int level, CancellationToken cancellationToken) =>
        level <= Level ? ValueTask.CompletedTask : OnWriterAsync(w => w.RaiseLevel(level), cancellationToken);

    public async ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) =>
        await new JournalCompactor(this, Writer()).PruneAsync(stream, throughSequenceNr, cancellationToken);

    public async ValueTask<CompactionReport> CompactAsync(Retention retention, long snapshotOrdering,
        IReadOnlySet<long>? liveTexts, DateTimeOffset now, CancellationToken cancellationToken) =>
        await new JournalCompactor(this, Writer()).CompactAsync(retention, snapshotOrdering, liveTexts, now, cancellationToken);

    public ChannelReader<ImmutableArray<EventEnvelope>> Follow(CancellationToken cancellationToken = default)
    {
        if (_diskFault is null)
            _ = Writer();
        return _feed.Follow(cancellationToken);
    }

    /// <summary>Waits for what is queued, then closes. Enumerations that are still open must be disposed of first.</summary>
    public ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _disposed, 1) != 0)
            return ValueTask.CompletedTask;
        _readers.Dispose();
        // Closing the last connection checkpoints the WAL.
        _writes?.Dispose();
        _feed.Complete();
        return ValueTask.CompletedTask;
    }

    private void StartWriter(SqliteConnection connection) => _writes = new JournalWriteQueue(_path, connection, _feed, _gate);

    private async ValueTask OnWriterAsync(Action<JournalWriter> action, CancellationToken cancellationToken) =>
        await Writer().RunAsync(action, cancellationToken);

    private JournalWriteQueue Writer()
    {
        ObjectDisposedException.ThrowIf(Volatile.Read(ref _disposed) != 0, this);
        if (_diskFault is not null && TryStartWriter() is { } fault)
            throw new JournalException($"write {_path}", fault, isTransient: true) { IsDiskFault = true, File = _path };
        return _writes ?? throw new InvalidOperationException($"{_path} was opened for reading only");
    }
}
