using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Cluster.EtcdApi;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A cluster store in etcd 3.4 or later, accessed through its gRPC API. Each event stream has a head key, which records its last commit.</summary>
/// <remarks>
/// <para>
/// An append is one transaction that compares the head's mod revision and puts the head and one key for the whole commit (docs/reference/actors.md;
/// the keys are in docs/journal-format.md). Reads are linearizable. Two streaming requests carry a node's watches (<see cref="EtcdWatches"/>).
/// </para>
/// <para>
/// The client fails over if a member does not respond within <see cref="AttemptTimeout"/>; a call ends within <see cref="CallTimeout"/>. Connections are
/// opened on first use. All work runs on the store's event loop, so that decoding a large response does not block the caller's.
/// </para>
/// </remarks>
public sealed class EtcdClusterStore : IClusterStore
{
    public static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(2);

    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(6);

    private const int InitialPageSize = 16;
    private const int MaxPageSize = 512;
    private const long PageBytes = 2 << 20;

    private readonly StoreLoop _loop;
    private readonly EtcdKeys _keys;
    private readonly EtcdClient _client;
    private readonly EtcdWatches _watches;
    private readonly TimeProvider _time;
    private readonly EtcdHeads _heads;
    private readonly EtcdSnapshots _snapshots;
    private readonly EtcdLeases _leases;
    private Task _watching = Task.CompletedTask;

    private EtcdClusterStore(EtcdOptions options, string cluster, TimeProvider time, EventLoop? loop)
    {
        _time = time;
        _loop = new StoreLoop("etcd", time, loop, e => _watches!.FailAll(e), e => (e as EtcdException)?.Message);
        _keys = new EtcdKeys(options.Prefix, cluster);
        _client = new EtcdClient(options, time, AttemptTimeout, CallTimeout);
        _watches = new EtcdWatches(_client, time, _keys);
        _heads = new EtcdHeads(_client, _keys);
        _snapshots = new EtcdSnapshots(_client, _keys, _heads);
        _leases = new EtcdLeases(_client, _keys, _watches, _loop, time);
        _client.MemberFailed = _watches.OnMemberFailed;
        _client.RolledBack = _ =>
        {
            _heads.ClearCache();
            _watches.InvalidateAll();
        };
    }

    /// <param name="cluster">The cluster's name, which isolates its streams and leases from other clusters'.</param>
    /// <param name="loop">The event loop for the store's work; null creates a dedicated one.</param>
    /// <exception cref="JournalException">A file that the options name can't be read.</exception>
    public static EtcdClusterStore Open(EtcdOptions options, string cluster, TimeProvider time, EventLoop? loop = null)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentException.ThrowIfNullOrEmpty(cluster);
        EtcdTransport.CheckFiles(options);
        var store = new EtcdClusterStore(options, cluster, time, loop);
        store._watching = store._loop.Start(store._watches.RunAsync);
        return store;
    }

    public async ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken)
    {
        AppendChecks.Check(append);
        var commit = EtcdRecords.Encode(append);
        cancellationToken.ThrowIfCancellationRequested();
        return await _loop.RunAsync(token => TryAppendAsync(append, commit, token), null, cancellationToken);
    }

    public async ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"read {stream}", async token => (await _heads.ReadAsync(stream, token)).Head.ToStreamHead(stream), null, cancellationToken);

    public async IAsyncEnumerable<EventEnvelope> ReadAsync(PersistenceId stream, long fromSequenceNr,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var next = Math.Max(fromSequenceNr, 1);
        var commits = InitialPageSize;
        while (true)
        {
            var (from, limit) = (next, commits);
            var page = await _loop.TryAsync($"read {stream}", token => ReadPageAsync(stream, from, limit, token), null, cancellationToken);
            foreach (var e in page.Events)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return e;
            }
            if (!page.HasMore)
                yield break;
            (next, commits) = (page.Next, page.NextLimit);
        }
    }

    public async IAsyncEnumerable<EventEnvelope> WatchAsync(PersistenceId stream, long fromSequenceNr,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var next = Math.Max(fromSequenceNr, 1);
        var commits = InitialPageSize;
        var rollback = new RollbackDetector(this);
        EtcdWatch? watch = null;
        try
        {
            while (true)
            {
                ImmutableArray<EventEnvelope> events;
                if (watch is null)
                {
                    var (from, limit) = (next, commits);
                    (var page, watch) = await _loop.TryAsync(
                        $"watch {stream}", token => ReadOrWatchAsync(stream, from, limit, token), null, cancellationToken);
                    if (page.FirstAvailable > next)
                        throw new StreamGapException(stream, next, page.FirstAvailable);
                    await rollback.CheckAsync(page.Head, next, cancellationToken);
                    (events, commits) = (page.Events, page.NextLimit);
                }
                else
                {
                    var (from, current) = (next, watch);
                    var received = await _loop.RunAsync(token => NextAsync(stream, current, from, token), null, cancellationToken);
                    if (received is null)
                    {
                        RemoveWatch(watch);
                        watch = null;
                        continue;
                    }
                    events = received.Value;
                }
                foreach (var e in events)
                {
                    cancellationToken.ThrowIfCancellationRequested();
                    yield return e;
                    next = e.SequenceNr + 1;
                    rollback.OnDelivered(e);
                }
            }
        }
        finally
        {
            RemoveWatch(watch);
        }
    }

    public async ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"read snapshot of {stream}", token => _snapshots.ReadAsync(stream, token), null, cancellationToken);

    public async ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        AppendChecks.Check(snapshot);
        await _loop.TryAsync($"save snapshot of {snapshot.Stream}", token => _snapshots.SaveAsync(snapshot, token), null, cancellationToken);
    }

    public async ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"prune {stream}", token => _snapshots.PruneAsync(stream, throughSequenceNr, token), null, cancellationToken);

    public async ValueTask<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"replace {replacement.Expected.Stream}", token => _snapshots.ReplaceAsync(replacement, token), null, cancellationToken);

    public ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken) => _leases.PutLeaseAsync(name, value, duration, expectedVersion, cancellationToken);

    public ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken) =>
        _leases.DeleteLeaseAsync(name, expectedVersion, cancellationToken);

    public ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        _leases.ReadLeasesAsync(prefix, cancellationToken);

    public IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        _leases.WatchLeasesAsync(prefix, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        if (!await _loop.CloseAsync(_watches.FailAll, () => _watching))
            return;
        _client.Dispose();
        await _loop.StopLoopAsync();
    }

    private async Task<AppendOutcome> TryAppendAsync(Append append, byte[] commit, CancellationToken cancellationToken)
    {
        try
        {
            var stream = append.Stream;
            if (_heads.Cached(stream) is not { } cached || cached.Head.Last != append.ExpectedSequenceNr)
                cached = await _heads.ReadAsync(stream, cancellationToken);
            for (var attempt = 0; attempt < EtcdHeads.MaxAttempts; attempt++)
            {
                if (cached.Head.Last != append.ExpectedSequenceNr)
                    return new AppendOutcome.Conflict(cached.Head.ToStreamHead(stream));
                var updated = EtcdRecords.Advance(cached.Head, stream, append.LastSequenceNr, append.CommitId);
                var put = EtcdRequests.Put(_keys.Commit(stream, append.LastSequenceNr), commit);
                var (done, latest) = await _heads.UpdateAsync(stream, cached, updated, put, cancellationToken);
                // The transport may have resent the request after a lost response. The duplicate then conflicts with the successful original.
                if (done || latest.Head.Last == updated.Last && latest.Head.Commit == updated.Commit)
                    return new AppendOutcome.Appended(latest.Head.ToStreamHead(stream), 0);
                // Snapshots and pruning also update the head, without adding an event.
                cached = latest;
            }
            return new AppendOutcome.Unknown($"the append to {stream} conflicted with other writers {EtcdHeads.MaxAttempts} times");
        }
        catch (EtcdException e)
        {
            return new AppendOutcome.Unknown(e.Message);
        }
        catch (JournalException e)
        {
            return new AppendOutcome.Unknown(e.Message);
        }
    }

    /// <summary>Reads a page, and watches from there on if it is the last one.</summary>
    private async Task<(Page Page, EtcdWatch? Watch)> ReadOrWatchAsync(
        PersistenceId stream, long from, int limit, CancellationToken cancellationToken)
    {
        while (true)
        {
            var page = await ReadPageAsync(stream, from, limit, cancellationToken);
            if (page.HasMore || page.FirstAvailable > from)
                return (page, null);
            // The shared watch may already be past this read's revision. Reading again gives a revision that is at least as new.
            if (_watches.AddCommitWatch(_keys.CommitPrefix(stream), page.Revision + 1) is { } watch)
                return (page, watch);
        }
    }

    private void RemoveWatch(EtcdWatch? watch)
    {
        if (watch is not null)
            _loop.Post(() => _watches.RemoveCommitWatch(watch));
    }

    /// <returns>Null if the changes do not continue from <paramref name="next"/>, so that the stream must be read again.</returns>
    private async Task<ImmutableArray<EventEnvelope>?> NextAsync(
        PersistenceId stream, EtcdWatch watch, long next, CancellationToken cancellationToken)
    {
        if (await watch.NextAsync(_time, Timeout.InfiniteTimeSpan, cancellationToken) is not { } changes)
            return null;
        var events = ImmutableArray.CreateBuilder<EventEnvelope>();
        foreach (var change in changes)
        {
            // A commit without events means that a snapshot has replaced the stream. One that begins the stream again follows a deletion, which this watch does
            // not receive.
            var commit = EtcdRecords.Decode(stream, change.Kv);
            if (commit.IsEmpty || commit[0].SequenceNr == 1 && next > 1)
                return null;
            foreach (var e in commit.Where(e => e.SequenceNr >= next))
            {
                if (e.SequenceNr != next)
                    return null;
                events.Add(e);
                next++;
            }
        }
        return events.ToImmutable();
    }

    private async Task<Page> ReadPageAsync(PersistenceId stream, long from, int limit, CancellationToken cancellationToken)
    {
        // Head and commits are read at one revision, so what is missing before the head's number has been pruned.
        var response = await _client.TxnAsync(new TxnRequest
        {
            Success =
            {
                EtcdRequests.Get(_keys.Head(stream)),
                new RequestOp
                {
                    RequestRange = new RangeRequest { Key = _keys.Commit(stream, from), RangeEnd = _keys.CommitsEnd(stream), Limit = limit },
                },
            },
        }, cancellationToken);
        var cached = EtcdHeads.Decode(stream, response.Responses[0].ResponseRange);
        var range = response.Responses[1].ResponseRange;
        var rows = range.Kvs;
        var first = Math.Max(from, cached.Head.Pruned + 1);
        ImmutableArray<EventEnvelope> events = [.. rows.SelectMany(row => EtcdRecords.Decode(stream, row)).Where(e => e.SequenceNr >= first)];
        var bytes = rows.Sum(row => (long)row.Value.Length);
        var nextLimit = rows.Count == 0 ? limit : (int)Math.Clamp(PageBytes / Math.Max(1, bytes / rows.Count), 2, MaxPageSize);
        return new Page(
            events,
            events.IsEmpty ? cached.Head.Last + 1 : events[0].SequenceNr,
            events.IsEmpty ? first : events[^1].SequenceNr + 1,
            range.More,
            nextLimit,
            response.Header.Revision,
            cached.Head.ToStreamHead(stream));
    }

    /// <param name="FirstAvailable">The first existing event from the requested number on. If there is none, the number after the head's.</param>
    /// <param name="Next">Where the next page begins.</param>
    /// <param name="NextLimit">The number of commits for the next page, estimated from the size of these.</param>
    private sealed record Page(
        ImmutableArray<EventEnvelope> Events, long FirstAvailable, long Next, bool HasMore, int NextLimit, long Revision, StreamHead Head);
}
