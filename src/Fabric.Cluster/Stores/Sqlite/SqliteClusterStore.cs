using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>
/// A cluster store in one SQLite file, for nodes that share a host; any number of processes may have it open.
/// </summary>
/// <remarks>
/// <para>
/// Each call is one transaction (BEGIN IMMEDIATE for writes, synchronous=FULL), which waits at most <see
/// cref="BusyTimeout"/> for other processes'. Watches learn of commits by other processes from <c>PRAGMA data_version</c>,
/// polled every <see cref="PollInterval"/> (sqlite.org/pragma.html#pragma_data_version); of commits by this one, at
/// once.
/// </para>
/// <para>
/// A call blocks the thread that it runs on: the caller's, or that of the event loop that was given at opening. The
/// file must be on a local disk: WAL needs shared memory (sqlite.org/wal.html).
/// </para>
/// </remarks>
public sealed class SqliteClusterStore : IClusterStore
{
    public static readonly TimeSpan BusyTimeout = TimeSpan.FromSeconds(2);

    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    /// <summary>All processes must have closed a deleted file before one opens the next: both would use the same shared memory file.</summary>
    private static readonly TimeSpan ReopenDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly string _path;
    private readonly string _cluster;
    private readonly TimeProvider _time;
    private readonly EventLoop? _loop;
    private readonly ChangeSignal _changed = new();
    private readonly ITimer _poll;
    private SqliteClusterSession? _session;
    private long _movedAt;
    private bool _isClosed;

    private SqliteClusterStore(string path, string cluster, TimeProvider time, EventLoop? loop)
    {
        (_path, _cluster, _time, _loop) = (path, cluster, time, loop);
        _session = SqliteClusterSession.Open(path, cluster);
        _poll = time.CreateTimer(_ => Poll(), null, PollInterval, PollInterval);
    }

    /// <param name="cluster">The cluster's name, which isolates its streams and leases from other clusters'.</param>
    /// <param name="loop">The event loop that runs the calls and blocks during them; null runs them synchronously on the caller's thread.</param>
    /// <exception cref="JournalException">The file can't be opened, or is not a cluster store.</exception>
    public static SqliteClusterStore Open(string path, string cluster, TimeProvider time, EventLoop? loop = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        ArgumentException.ThrowIfNullOrEmpty(cluster);
        return new SqliteClusterStore(path, cluster, time, loop);
    }

    public ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken)
    {
        AppendChecks.Check(append);
        return Write<AppendOutcome>(s => s.Streams.Apply(append), reason => new AppendOutcome.Unknown(reason), cancellationToken);
    }

    public ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        Read(s => s.Rows.ReadHead(stream), cancellationToken);

    public async IAsyncEnumerable<EventEnvelope> ReadAsync(PersistenceId stream, long fromSequenceNr,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            var from = fromSequenceNr;
            var events = await Read(s => s.Streams.ReadEvents(stream, from), cancellationToken);
            foreach (var e in events)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return e;
            }
            if (events.Count < SqliteStreamTables.EventsPerRead)
                yield break;
            fromSequenceNr = events[^1].SequenceNr + 1;
        }
    }

    public async IAsyncEnumerable<EventEnvelope> WatchAsync(PersistenceId stream, long fromSequenceNr,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var next = Math.Max(fromSequenceNr, 1);
        var rollback = new RollbackDetector(this);
        while (true)
        {
            var seen = _changed.Count;
            var from = next;
            // The head is read first, so that an append by another process in between never looks like a gap.
            var (head, events) = await Read(s => (s.Rows.ReadHead(stream), s.Streams.ReadEvents(stream, from)), cancellationToken);
            await rollback.CheckAsync(head, next, cancellationToken);
            var available = events.Count > 0 ? events[0].SequenceNr : head.LastSequenceNr + 1;
            if (available > next)
                throw new StreamGapException(stream, next, available);
            foreach (var e in events)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return e;
                next++;
            }
            if (events.Count == 0)
                await _changed.WaitAsync(seen, cancellationToken);
        }
    }

    public ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        Read(s => s.Rows.ReadSnapshot(stream, long.MaxValue), cancellationToken);

    public async ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        AppendChecks.Check(snapshot);
        await Run(() => Transact(s => s.Streams.SaveSnapshot(snapshot)), cancellationToken);
    }

    public async ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) =>
        await Run(() => Transact(s => s.Streams.Prune(stream, throughSequenceNr)), cancellationToken);

    public ValueTask<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken) =>
        Run(() => Transact(s => s.Streams.Replace(replacement)), cancellationToken);

    public ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(duration, TimeSpan.Zero);
        return Write(s => s.Leases.Write(name, duration, value, expectedVersion), Unknown, cancellationToken);
    }

    public ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken) =>
        Write(s => s.Leases.Write(name, TimeSpan.Zero, null, expectedVersion), Unknown, cancellationToken);

    public async ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken)
    {
        var changes = await Read(s => s.Leases.ChangesSince(prefix, 0), cancellationToken);
        return [.. changes.Select(c => c.Lease).OfType<Lease>()];
    }

    public async IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var lastVersion = -1L;
        while (true)
        {
            var seen = _changed.Count;
            var since = Math.Max(lastVersion, 0);
            // The version counter is read first. A lease that is written in between has a higher version and comes again, which does no harm.
            var (version, changes) = await Read(
                s => (s.Leases.ReadVersion(), s.Leases.ChangesSince(prefix, since)), cancellationToken);
            if (version < lastVersion)
                throw new JournalException("watch leases", "the store was restored from a backup", isTransient: true);
            if (lastVersion < 0)
                yield return new LeaseChanges(true, [.. changes.Where(c => c.Lease is not null)]);
            else if (!changes.IsEmpty)
                yield return new LeaseChanges(false, changes);
            lastVersion = version;
            await _changed.WaitAsync(seen, cancellationToken);
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _poll.DisposeAsync();
        lock (_gate)
        {
            if (_isClosed)
                return;
            _isClosed = true;
            _session?.Dispose();
        }
        _changed.Raise();
    }

    private static LeaseOutcome Unknown(string reason) => new LeaseOutcome.Unknown(reason);

    private void Poll()
    {
        // Another call is using this connection. It raises the signal itself, or the next tick finds the change.
        if (!_gate.TryEnter())
            return;
        try
        {
            if (_isClosed || _session is null || !Session().PollChanges())
                return;
        }
        catch (JournalException)
        {
            // The watchers are woken, so that their own reads fail and give the reason.
        }
        finally
        {
            _gate.Exit();
        }
        _changed.Raise();
    }

    /// <summary>Runs a write as one transaction.</summary>
    /// <param name="unknown">Creates the result when SQLite fails. That includes COMMIT, so the write may have been applied.</param>
    private ValueTask<T> Write<T>(Func<SqliteClusterSession, T> work, Func<string, T> unknown, CancellationToken cancellationToken) => Run(() =>
    {
        try
        {
            return Transact(work);
        }
        catch (JournalException e)
        {
            return unknown(e.Message);
        }
    }, cancellationToken);

    private T Transact<T>(Func<SqliteClusterSession, T> work)
    {
        T result;
        lock (_gate)
            result = Session().Transact(work);
        _changed.Raise();
        return result;
    }

    /// <summary>Runs a read. Exceptions propagate to the caller.</summary>
    private ValueTask<T> Read<T>(Func<SqliteClusterSession, T> work, CancellationToken cancellationToken) => Run(() =>
    {
        lock (_gate)
            return work(Session());
    }, cancellationToken);

    private async ValueTask<T> Run<T>(Func<T> work, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return _loop is null ? work() : await _loop.RunAsync(() => Task.FromResult(work()));
    }

    /// <summary>The connection to the file that is at the path now.</summary>
    private SqliteClusterSession Session()
    {
        if (_isClosed)
            throw new JournalException(_path, "the store has been closed", isTransient: false);
        if (_session is { HasMoved: true })
        {
            _session.Dispose();
            (_session, _movedAt) = (null, _time.GetTimestamp());
            _changed.Raise();
        }

        if (_session is null && _time.GetElapsedTime(_movedAt) < ReopenDelay)
            throw new JournalException(_path, $"{_path} was deleted or replaced", isTransient: true);
        try
        {
            return _session ??= SqliteClusterSession.Open(_path, _cluster);
        }
        catch (JournalException e)
        {
            throw new JournalException(_path, e.Message, isTransient: true, e);
        }
    }
}
