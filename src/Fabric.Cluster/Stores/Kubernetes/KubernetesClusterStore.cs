using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A cluster store in the Kubernetes API: custom resources for streams, Leases for leases.</summary>
/// <remarks>
/// <para>
/// Each stream has a journal object with its head (the last sequence number) and its tail (the newest commits). An append is one PUT
/// of that object at the resourceVersion that its writer knows. Commits that do not fit into the tail go to segment objects, which
/// are written before that PUT and deleted after the one that no longer refers to them (docs/journal-format.md, Kubernetes). Reads come from the API
/// server's storage, not from its cache. One watch of all journals feeds all stream watches; each watch of leases is a request of its own.
/// </para>
/// <para>
/// A call ends within <see cref="CallTimeout"/>, a lease's write within <see cref="LeaseWriteTimeout"/>. Connections are opened on first use.
/// All work runs on the store's event loop, so that decoding a large response does not block the caller's.
/// </para>
/// </remarks>
public sealed class KubernetesClusterStore : IClusterStore
{
    public static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Two renewals fit into the usual duration of a lease, 10 s, so that one may fail.</summary>
    public static readonly TimeSpan LeaseWriteTimeout = TimeSpan.FromSeconds(4);

    private readonly IAsyncDisposable? _owned;
    private readonly JournalSizes _sizes;
    private readonly JournalNames _names;
    private readonly StoreLoop _loop;
    private readonly JournalFeed _feed;
    private readonly JournalPartStore _parts;
    private readonly KubernetesJournals _journals;
    private readonly KubernetesSnapshots _snapshots;
    private readonly KubernetesLeaseStore _leases;
    private Task _watching = Task.CompletedTask;

    private KubernetesClusterStore(
        IKubernetesApi api, string ns, string cluster, TimeProvider time, SynchronizationContext? loop, IAsyncDisposable? owned,
        JournalSizes sizes)
    {
        (_owned, _sizes) = (owned, sizes);
        _names = new JournalNames(ns, cluster);
        _loop = new StoreLoop("kubernetes", time, loop, e => _feed!.FailAll(e), Explain);
        _feed = new JournalFeed(api, _names.Journals, time, _loop.Post);
        _parts = new JournalPartStore(api, _names);
        _journals = new KubernetesJournals(api, _names, _feed, _parts, _loop);
        _snapshots = new KubernetesSnapshots(_journals, _parts);
        _leases = new KubernetesLeaseStore(api, _names, time, _loop);
    }

    /// <param name="ns">The namespace of the store's objects.</param>
    /// <param name="cluster">The cluster's name, which isolates its streams and leases from other clusters'.</param>
    /// <param name="loop">The event loop for the store's work; null creates a dedicated one.</param>
    /// <param name="owned">Disposed with the store.</param>
    public static KubernetesClusterStore Open(IKubernetesApi api, string ns, string cluster, TimeProvider time,
        SynchronizationContext? loop = null, IAsyncDisposable? owned = null, JournalSizes? sizes = null)
    {
        ArgumentNullException.ThrowIfNull(api);
        ArgumentException.ThrowIfNullOrEmpty(ns);
        ArgumentException.ThrowIfNullOrEmpty(cluster);
        var store = new KubernetesClusterStore(api, ns, cluster, time, loop, owned, sizes ?? JournalSizes.Default);
        store._watching = store._loop.Start(store._feed.RunAsync);
        return store;
    }

    public async ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken)
    {
        AppendChecks.Check(append);
        var commit = JournalRecords.ToStored(append);
        cancellationToken.ThrowIfCancellationRequested();
        try
        {
            return await _loop.RunAsync(token => TryAppendAsync(append, commit, token), CallTimeout, cancellationToken);
        }
        catch (JournalException e) when (e.IsTransient)
        {
            return new AppendOutcome.Unknown(e.Message);
        }
    }

    public async ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"read {stream}", async token => JournalRecords.ToStreamHead(stream, (await _journals.ReadAsync(stream, token)).Head), CallTimeout, cancellationToken);

    public async IAsyncEnumerable<EventEnvelope> ReadAsync(PersistenceId stream, long fromSequenceNr,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var next = Math.Max(fromSequenceNr, 1);
        CachedJournal? cached = null;
        while (true)
        {
            var (from, at) = (next, cached);
            var page = await _loop.TryAsync($"read {stream}", token => ReadPageAsync(stream, from, at, token), CallTimeout, cancellationToken);
            foreach (var e in page.Events)
            {
                cancellationToken.ThrowIfCancellationRequested();
                yield return e;
            }
            (next, cached) = (page.Next, page.Journal);
            if (next > page.Journal.Head.Last)
                yield break;
        }
    }

    public async IAsyncEnumerable<EventEnvelope> WatchAsync(PersistenceId stream, long fromSequenceNr,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var next = Math.Max(fromSequenceNr, 1);
        JournalWatch? watch = null;
        try
        {
            (watch, var cached) = await _loop.TryAsync($"watch {stream}", token => BeginWatchAsync(stream, token), CallTimeout, cancellationToken);
            var (rollback, discontinuities) = (new RollbackDetector(this), 0);
            await rollback.CheckAsync(JournalRecords.ToStreamHead(stream, cached.Head), next, cancellationToken);
            while (true)
            {
                if (cached.Head.Pruned >= next)
                    throw new StreamGapException(stream, next, cached.Head.Pruned + 1);
                if (cached.Head.Last < next)
                {
                    var (current, seen) = (watch, cached.Version);
                    var journal = await _loop.RunAsync(token => current.NextAsync(seen, token), null, cancellationToken);
                    cached = new CachedJournal(JournalRecords.Validate(stream, _names.Cluster, journal), journal.Metadata);
                    if (watch.Discontinuities != discontinuities)
                    {
                        discontinuities = watch.Discontinuities;
                        await rollback.CheckAsync(JournalRecords.ToStreamHead(stream, cached.Head), next, cancellationToken);
                    }
                    continue;
                }
                var (from, at) = (next, cached);
                var page = await _loop.TryAsync($"watch {stream}", token => ReadPageAsync(stream, from, at, token), CallTimeout, cancellationToken);
                cached = page.Journal;
                if (cached.Head.Pruned >= next)
                    continue;
                foreach (var e in page.Events)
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
            if (watch is not null)
                _loop.Post(() => _feed.Remove(watch));
        }
    }

    public async ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"read snapshot of {stream}", token => _snapshots.ReadAsync(stream, token), CallTimeout, cancellationToken);

    public async ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        AppendChecks.Check(snapshot);
        await _loop.TryAsync($"save snapshot of {snapshot.Stream}", token => _snapshots.SaveAsync(snapshot, token), CallTimeout, cancellationToken);
    }

    public async ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"prune {stream}", token => _snapshots.PruneAsync(stream, throughSequenceNr, token), CallTimeout, cancellationToken);

    public async ValueTask<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken) => await _loop.TryAsync(
        $"replace {replacement.Expected.Stream}", token => _snapshots.ReplaceAsync(replacement, token), CallTimeout, cancellationToken);

    public ValueTask<LeaseOutcome> PutLeaseAsync(
        string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion, CancellationToken cancellationToken) =>
        _leases.PutAsync(name, value, duration, expectedVersion, cancellationToken);

    public ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken) =>
        _leases.DeleteAsync(name, expectedVersion, cancellationToken);

    public ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        _leases.ReadAsync(prefix, cancellationToken);

    public IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        _leases.WatchAsync(prefix, cancellationToken);

    public async ValueTask DisposeAsync()
    {
        var isFirst = await _loop.CloseAsync(failure =>
        {
            _feed.FailAll(failure);
            _leases.FailWatches(failure);
        }, async () =>
        {
            await _watching;
            await _leases.WatchesCompleted;
        });
        if (!isFirst)
            return;
        if (_owned is not null)
            await _owned.DisposeAsync();
        await _loop.StopLoopAsync();
    }

    private async Task<AppendOutcome> TryAppendAsync(Append append, StoredCommit commit, CancellationToken cancellationToken)
    {
        var stream = append.Stream;
        try
        {
            var cached = await _journals.GetCachedOrReadAsync(stream, append.ExpectedSequenceNr, cancellationToken);
            for (var attempt = 0; attempt < KubernetesJournals.MaxAttempts; attempt++)
            {
                if (cached.Head.Last != append.ExpectedSequenceNr)
                    return new AppendOutcome.Conflict(JournalRecords.ToStreamHead(stream, cached.Head));
                var (isWritten, updated) = await SpillAsync(stream, cached, commit, cancellationToken);
                if (!isWritten)
                {
                    cached = await _journals.ReadChangedAsync(stream, cached, cancellationToken);
                    continue;
                }
                updated = JournalRecords.Advance(updated, stream, append.LastSequenceNr, append.CommitId);
                var (done, latest) = await _journals.UpdateAsync(stream, cached, updated, cancellationToken);
                // The transport may have resent the request after a lost response. The duplicate then conflicts with the successful original.
                if (done || latest.Head.Last == updated.Last && latest.Head.Commit == updated.Commit)
                    return new AppendOutcome.Appended(JournalRecords.ToStreamHead(stream, latest.Head), 0);
                // Snapshots and pruning also update the head, without adding an event.
                cached = latest;
            }
            return new AppendOutcome.Unknown($"the append to {stream} conflicted with other writers {KubernetesJournals.MaxAttempts} times");
        }
        catch (KubernetesException e)
        {
            return new AppendOutcome.Unknown(Explain(e)!);
        }
        catch (JournalException e)
        {
            return new AppendOutcome.Unknown(e.Message);
        }
    }

    /// <summary>Makes room in the tail for a commit.</summary>
    /// <returns>The new head; or IsWritten false if the cached head is stale and must be read again.</returns>
    private async Task<(bool IsWritten, JournalSpec Head)> SpillAsync(
        PersistenceId stream, CachedJournal cached, StoredCommit commit, CancellationToken cancellationToken)
    {
        var head = cached.Head;
        var plan = JournalAppendPlan.For(head, commit, _sizes.For(stream));
        var updated = head with { Tail = plan.Tail, TailBytes = plan.TailSize };
        if (plan.Spilled.IsEmpty)
            return (true, updated);
        if (await _journals.BumpAfterFailureAsync(stream, cached, cancellationToken))
            return (false, head);
        IEnumerable<StoredCommit> commits = plan.Spilled;
        for (var i = 1; i <= plan.MergedSegments; i++)
        {
            if (await _parts.ReadSegmentAsync(stream, head.Segments[^i], cancellationToken) is not { } earlier)
                return (false, head);
            commits = earlier.Concat(commits);
        }
        var segments = head.Segments[..^plan.MergedSegments].ToBuilder();
        foreach (var piece in JournalAppendPlan.SplitIntoSegments(commits, _sizes))
        {
            segments.Add(await _journals.WritePartsAsync(stream, cached.Version,
                () => _parts.WriteSegmentAsync(stream, cached.Version, piece.Commits, piece.Bytes, cancellationToken)));
        }
        return (true, updated with { Segments = segments.ToImmutable(), SegmentCount = segments.Count });
    }

    /// <summary>Reads this journal, then joins the feed of all journals.</summary>
    /// <remarks>No change is missed: the feed either has a later version cached, or will deliver it.</remarks>
    private async Task<(JournalWatch Watch, CachedJournal Journal)> BeginWatchAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        var cached = await _journals.ReadAsync(stream, cancellationToken);
        return (_feed.Add(_names.Journal(stream)), cached);
    }

    /// <summary>The events of one segment, or of the tail, from a number on.</summary>
    /// <param name="cached">Null: the journal is read first.</param>
    private async Task<Page> ReadPageAsync(PersistenceId stream, long from, CachedJournal? cached, CancellationToken cancellationToken)
    {
        cached ??= await _journals.ReadAsync(stream, cancellationToken);
        while (true)
        {
            var head = cached.Head;
            var first = Math.Max(from, head.Pruned + 1);
            if (first >= head.TailFirst || head.Segments.FirstOrDefault(s => s.Last >= first) is not { } segment)
                return new Page(JournalRecords.DecodeEvents(stream, head.Tail, first), head.Last + 1, cached);
            if (await _parts.ReadSegmentAsync(stream, segment, cancellationToken) is { } commits)
                return new Page(JournalRecords.DecodeEvents(stream, commits, first), segment.Last + 1, cached);
            // The segment has been pruned, or written again as a larger one.
            cached = await _journals.ReadChangedAsync(stream, cached, cancellationToken);
        }
    }

    /// <param name="Next">The first sequence number of the next page. After the last page it exceeds the head's.</param>
    private sealed record Page(ImmutableArray<EventEnvelope> Events, long Next, CachedJournal Journal);

    private string? Explain(Exception e) => e is KubernetesException failure ? JournalHints.Describe(failure, _names.Namespace) : null;
}
