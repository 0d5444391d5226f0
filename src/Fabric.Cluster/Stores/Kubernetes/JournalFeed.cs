using System.Globalization;
using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>Distributes the changes of a cluster's Journal objects from one API watch to all local stream watches.</summary>
/// <remarks>
/// <para>
/// The feed lists the journals, and watches from the list's version. When the server ends the watch, or the watch delivers nothing for
/// <see cref="IdleTimeout"/>, not even a bookmark, the next watch continues from the last version seen. If that version is too old, the feed lists again.
/// </para>
/// <para>
/// Versions are compared as numbers, because they are revisions of the etcd behind the API. If a list is older than the last one, the cluster was restored
/// from a backup, and all watches end.
/// </para>
/// <para>Used on the store's event loop.</para>
/// </remarks>
/// <param name="post">Posts work from a timer thread to the event loop.</param>
internal sealed class JournalFeed(IKubernetesApi api, ObjectQuery journals, TimeProvider time, Action<Action> post)
{
    /// <summary>API servers send a bookmark about every minute (apiserver, cacher), so a watch that is silent for longer than this is dead.</summary>
    public static readonly TimeSpan IdleTimeout = TimeSpan.FromSeconds(150);

    /// <summary>The pause between a failed request and the next one.</summary>
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);

    private const int FailureThreshold = 2;
    private const int PageSize = 50;
    private const int RecentCommits = 16;

    private readonly List<JournalWatch> _watches = [];
    private readonly Dictionary<string, JournalObject> _newest = new(StringComparer.Ordinal);
    private readonly ChangeSignal _changed = new();
    private CancellationTokenSource? _request;

    // The resourceVersion from which to watch; null to list first.
    private string? _version;
    private long _highestVersion;

    public static long ParseVersion(string? version) =>
        long.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : 0;

    public JournalWatch Add(string name)
    {
        var watch = new JournalWatch(name);
        _watches.Add(watch);
        if (_newest.TryGetValue(name, out var journal))
            watch.Update(journal);
        _changed.Raise();
        return watch;
    }

    public void Remove(JournalWatch watch)
    {
        if (!_watches.Remove(watch) || _watches.Count > 0)
            return;
        (_version, _highestVersion) = (null, 0);
        _newest.Clear();
        _request?.Cancel();
    }

    /// <summary>Gives the watches a journal that was read or written elsewhere, so that they need not wait for the feed.</summary>
    public void Offer(JournalObject journal)
    {
        if (!_newest.TryGetValue(journal.Metadata.Name!, out var before) || IsContinuationOf(journal, before))
            Deliver(journal);
    }

    public void FailAll(JournalException failure)
    {
        foreach (var watch in _watches)
            watch.Fail(failure);
    }

    /// <summary>Runs until cancelled, and then returns.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var failures = 0;
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                await _changed.UntilAsync(() => _watches.Count > 0, cancellationToken);
                await ListenAsync(() => failures = 0, cancellationToken);
                // This pause also follows a normal end, because a server may end each watch at once.
                await NoThrow.Delay(RetryDelay, time, cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
            catch (KubernetesException e)
            {
                if (e.Fault == ApiFault.Expired)
                    _version = null;
                else if (++failures >= FailureThreshold)
                    FailAll(new JournalException("watch", JournalHints.Describe(e, journals.Namespace!), isTransient: true, e));
                await NoThrow.Delay(e.RetryAfter ?? RetryDelay, time, cancellationToken);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                FailAll(new JournalException("watch", e.Message, isTransient: true, e));
                await NoThrow.Delay(RetryDelay, time, cancellationToken);
            }
        }
    }

    /// <summary>Runs one watch request until it ends, or no local watch is left.</summary>
    private async Task ListenAsync(Action onResponse, CancellationToken cancellationToken)
    {
        using var request = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _request = request;
        // The timer fires on another thread, so it posts to the event loop, which checks that the request is still open.
        await using var idleTimer = time.CreateTimer(_ => post(() => Stop(request)), null, IdleTimeout, Timeout.InfiniteTimeSpan);
        try
        {
            if (_version is null)
            {
                await ListAsync(request.Token);
                onResponse();
            }
            if (_version is null)
                return;
            await foreach (var change in api.WatchAsync(JournalObject.Resource, journals, _version, onAccepted: null, request.Token))
            {
                idleTimer.Change(IdleTimeout, Timeout.InfiniteTimeSpan);
                Dispatch(change);
                onResponse();
                request.Token.ThrowIfCancellationRequested();
            }
        }
        catch (OperationCanceledException) when (request.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            // The watch timed out, or no local watch is left. RunAsync resumes from the last version.
            return;
        }
        finally
        {
            _request = null;
        }
    }

    private void Stop(CancellationTokenSource request)
    {
        if (_request == request)
            request.Cancel();
    }

    private async Task ListAsync(CancellationToken cancellationToken)
    {
        string? next = null;
        // The first list may come from the watch cache, which saves an etcd read for each starting agent. That is safe, because watchers read their journal
        // consistently and ignore older versions. Later lists must be consistent, to detect a restore from a backup.
        var from = _highestVersion == 0 ? "0" : null;
        var listed = new List<JournalObject>();
        ObjectPage<JournalObject> page;
        do
        {
            page = await api.ListAsync(JournalObject.Resource, journals, PageSize, next, next is null ? from : null, cancellationToken);
            listed.AddRange(page.Items);
            next = page.Continue;
        }
        while (next is not null);
        cancellationToken.ThrowIfCancellationRequested();
        if (ParseVersion(page.ResourceVersion) < _highestVersion)
        {
            _newest.Clear();
            _highestVersion = 0;
            FailAll(new JournalException(
                "watch", "the API server's resource version went back: was its etcd restored from a backup?", isTransient: true));
        }
        AdvanceTo(page.ResourceVersion);
        var byName = listed.ToDictionary(j => j.Metadata.Name!, StringComparer.Ordinal);
        foreach (var (name, before) in _newest.Where(j => ParseVersion(j.Value.Metadata.ResourceVersion) <= ParseVersion(page.ResourceVersion)).ToList())
        {
            if (!byName.TryGetValue(name, out var journal))
                Fail(name, "was deleted");
            else if (!IsContinuationOf(journal, before))
                MarkDiscontinuity(name);
        }

        listed.ForEach(Deliver);
    }

    /// <summary>Whether the journal itself proves that it has all events of an earlier version.</summary>
    private static bool IsContinuationOf(JournalObject journal, JournalObject before) => before.Spec is null or { Last: 0 }
        || journal.Spec is { } spec && (spec.Commit == before.Spec.Commit || !spec.Tail.IsDefault && spec.Tail.Any(c => c.Commit == before.Spec.Commit));

    private void Deliver(JournalObject journal)
    {
        var name = journal.Metadata.Name!;
        var before = _newest.GetValueOrDefault(name);
        if (_watches.Count == 0 || before is not null && ParseVersion(before.Metadata.ResourceVersion) >= ParseVersion(journal.Metadata.ResourceVersion))
            return;
        if (journal.Spec?.Last < before?.Spec?.Last)
            Fail(name, "has lost events");
        else
            journal = WithRecentCommits(journal, before);
        _newest[name] = journal;
        foreach (var watch in _watches.Where(w => w.Name == name))
            watch.Update(journal);
    }

    /// <summary>
    /// A Journal object holds only its newest commits (the tail); older ones move to separate segment objects. This keeps the commits that have just moved,
    /// so that a watcher that skips a version need not fetch a segment.
    /// </summary>
    private static JournalObject WithRecentCommits(JournalObject journal, JournalObject? before)
    {
        if (journal.Spec is not { Tail.IsDefaultOrEmpty: false } spec || before?.Spec is not { Tail.IsDefault: false } earlier
            || earlier.Last + 1 < spec.TailFirst)
            return journal;
        return journal with { Spec = spec with { Tail = [.. earlier.Tail.Where(c => c.Last < spec.TailFirst).TakeLast(RecentCommits), .. spec.Tail] } };
    }

    private void MarkDiscontinuity(string name)
    {
        _newest.Remove(name);
        foreach (var watch in _watches.Where(w => w.Name == name))
            watch.Discontinuities++;
    }

    private void Fail(string name, string reason)
    {
        _newest.Remove(name);
        foreach (var watch in _watches.Where(w => w.Name == name))
            watch.Fail(new JournalException("watch", $"the journal {name} {reason}", isTransient: true));
    }

    private void Dispatch(WatchEvent<JournalObject> change)
    {
        switch (change)
        {
            case WatchEvent<JournalObject>.Upserted { Object: var journal }:
                Deliver(journal);
                AdvanceTo(journal.Metadata.ResourceVersion);
                break;
            case WatchEvent<JournalObject>.Deleted { Object: var journal }:
                Fail(journal.Metadata.Name!, "was deleted");
                AdvanceTo(journal.Metadata.ResourceVersion);
                break;
            case WatchEvent<JournalObject>.Bookmark { ResourceVersion: var version }:
                AdvanceTo(version);
                break;
        }
    }

    private void AdvanceTo(string? version)
    {
        _version = version;
        _highestVersion = Math.Max(_highestVersion, ParseVersion(version));
    }
}
