using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>
/// A cluster store in one SQLite file, for nodes that share a machine; any number of processes may have it open.
/// </summary>
/// <remarks>
/// <para>
/// Each call is one transaction (BEGIN IMMEDIATE for writes, synchronous=FULL), which waits at most <see
/// cref="Deadline"/> for other processes'. Watches learn of commits by other processes from <c>PRAGMA data_version</c>,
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
    public static readonly TimeSpan Deadline = TimeSpan.FromSeconds(2);

    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly Lock _gate = new();
    private readonly SqliteConnection _connection;
    private readonly JournalRows _rows;
    private readonly SqliteStreamTables _streams;
    private readonly SqliteLeaseTable _leases;
    private readonly SqliteStatement _dataVersion;
    private readonly SqliteStatement _begin;
    private readonly SqliteStatement _commit;
    private readonly EventLoop? _loop;
    private readonly ChangeSignal _changed = new();
    private readonly ITimer _poll;
    private long _lastDataVersion;
    private bool _isClosed;

    private SqliteClusterStore(SqliteConnection connection, string cluster, TimeProvider time, EventLoop? loop)
    {
        _connection = connection;
        _loop = loop;
        _rows = new JournalRows(connection, $"{cluster}/");
        _begin = connection.Prepare("BEGIN IMMEDIATE");
        _commit = connection.Prepare("COMMIT");
        _streams = new SqliteStreamTables(connection, _rows);
        _leases = new SqliteLeaseTable(connection, $"{cluster}/");
        _dataVersion = connection.Prepare("PRAGMA data_version");
        _lastDataVersion = _dataVersion.Scalar() ?? 0;
        _poll = time.CreateTimer(_ => Poll(), null, PollInterval, PollInterval);
    }

    /// <param name="cluster">Whose streams and leases; clusters with different names do not see each other.</param>
    /// <param name="loop">
    /// Where the calls run; null: on the caller's thread, before they return. Not the loop of a caller that must not
    /// block.
    /// </param>
    /// <exception cref="JournalException">The file can't be opened, or is no cluster store.</exception>
    public static SqliteClusterStore Open(string path, string cluster, TimeProvider time, EventLoop? loop = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        ArgumentException.ThrowIfNullOrEmpty(cluster);
        var connection = SqliteClusterFile.Open(path, Deadline);
        try
        {
            return new SqliteClusterStore(connection, cluster, time, loop);
        }
        catch (JournalException)
        {
            connection.Dispose();
            throw;
        }
    }

    public ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken)
    {
        AppendChecks.Check(append);
        return Write<AppendOutcome>(() => _streams.Apply(append), reason => new AppendOutcome.Unknown(reason), cancellationToken);
    }

    public ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        Read(() => _rows.Head(stream), cancellationToken);

    public async IAsyncEnumerable<EventEnvelope> ReadAsync(PersistenceId stream, long fromSequenceNr,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            var from = fromSequenceNr;
            var events = await Read(() => _streams.Events(stream, from), cancellationToken);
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
        while (true)
        {
            var seen = _changed.Count;
            var from = next;
            // The head is read first, so that an append by another process in between never looks like a gap.
            var (last, events) = await Read(() => (_rows.Head(stream).LastSequenceNr, _streams.Events(stream, from)), cancellationToken);
            var available = events.Count > 0 ? events[0].SequenceNr : last + 1;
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
        Read(() => _rows.Snapshot(stream, long.MaxValue), cancellationToken);

    public async ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        AppendChecks.Check(snapshot);
        await Run(() => Transact(() => _streams.SaveSnapshot(snapshot)), cancellationToken);
    }

    public async ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) =>
        await Run(() => Transact(() => _streams.Prune(stream, throughSequenceNr)), cancellationToken);

    public ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(duration, TimeSpan.Zero);
        return Write(() => _leases.Write(name, duration, value, expectedVersion), Unknown, cancellationToken);
    }

    public ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken) =>
        Write(() => _leases.Write(name, TimeSpan.Zero, null, expectedVersion), Unknown, cancellationToken);

    public async ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken)
    {
        var changes = await Read(() => _leases.ChangesSince(prefix, 0), cancellationToken);
        return [.. changes.Select(c => c.Lease).OfType<Lease>()];
    }

    public async IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var known = -1L;
        while (true)
        {
            var seen = _changed.Count;
            var since = Math.Max(known, 0);
            // The counter is read first. A lease that is written in between has a higher version and comes again, which does no harm.
            var (version, changes) = await Read(
                () => (_leases.ReadVersion(), _leases.ChangesSince(prefix, since)), cancellationToken);
            if (known < 0)
                yield return new LeaseChanges(true, [.. changes.Where(c => c.Lease is not null)]);
            else if (!changes.IsEmpty)
                yield return new LeaseChanges(false, changes);
            known = version;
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
            _connection.Dispose();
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
            if (_isClosed || _dataVersion.Scalar() is { } version && version == _lastDataVersion)
                return;
            _lastDataVersion = _dataVersion.Scalar() ?? 0;
        }
        catch (JournalException)
        {
            // The watchers are woken, so that their own reads fail and give the reason.
            _lastDataVersion = -1;
        }
        finally
        {
            _gate.Exit();
        }
        _changed.Raise();
    }

    /// <summary>Carries out a write as one transaction.</summary>
    /// <param name="unknown">Makes the answer when SQLite fails, also in COMMIT: it may have happened or not.</param>
    private ValueTask<T> Write<T>(Func<T> work, Func<string, T> unknown, CancellationToken cancellationToken) => Run(() =>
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

    private T Transact<T>(Func<T> work)
    {
        T result;
        lock (_gate)
        {
            CheckOpen();
            try
            {
                _begin.Run();
                result = work();
                _commit.Run();
            }
            catch (JournalException)
            {
                _rows.Forget();
                _connection.Rollback();
                throw;
            }
        }
        _changed.Raise();
        return result;
    }

    /// <summary>Carries out a read; a failure reaches the caller as it is.</summary>
    private ValueTask<T> Read<T>(Func<T> work, CancellationToken cancellationToken) => Run(() =>
    {
        lock (_gate)
        {
            CheckOpen();
            return work();
        }
    }, cancellationToken);

    private async ValueTask<T> Run<T>(Func<T> work, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return _loop is null ? work() : await _loop.RunAsync(() => Task.FromResult(work()));
    }

    private void CheckOpen()
    {
        if (_isClosed)
            throw new JournalException(_connection.Path, "the store has been closed", isTransient: false);
    }
}
