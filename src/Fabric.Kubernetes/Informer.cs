using System.Collections.Immutable;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Kubernetes;

/// <summary>A cache of the objects of one kind. One list and one watch keep it up to date for any number of subscribers.</summary>
/// <remarks>
/// The informer stores only the projection that <paramref name="transform"/> returns, to save memory. Notifications are level-triggered: subscribers
/// read the current objects, so a slow one misses nothing. When a watch ends, the next one resumes from its last version. If that has expired, the
/// informer relists. Every list is a consistent read, because subscribers treat a missing object as deleted. After a failure, the informer keeps its
/// cache and backs off. Use it from one event loop only.
/// </remarks>
/// <param name="transform">Projects each received object to the value that is cached.</param>
/// <param name="log">Gets a line when the API server stops responding, and when it recovers.</param>
/// <param name="jitter">Returns a random number from 0 to 1 for each retry delay, so that a thousand informers don't reconnect at once.</param>
public sealed class Informer<T, TCached>(IKubernetesApi api, ResourceKind<T> kind, ObjectQuery query, Func<T, TCached> transform, TimeProvider time,
    ILogger log, Func<double>? jitter = null) : ObjectCache<TCached>(kind.Kind)
    where T : class, IApiObject
{
    /// <summary>Limits the number of complete objects in memory.</summary>
    public const int PageSize = 500;

    /// <summary>A healthy API server briefly returns 429 while it fills its cache of a new kind, so this many in a row are tolerated.</summary>
    private const int ToleratedThrottles = 2;

    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(1);

    /// <summary>The backoff for failures that an operator must fix, such as a missing permission. Jitter may double the delay.</summary>
    private static readonly Backoff PermanentFaultBackoff = new(MinRetryDelay, TimeSpan.FromSeconds(30));

    private static readonly Backoff TransientFaultBackoff = new(MinRetryDelay, TimeSpan.FromSeconds(10));

    /// <summary>How long a confirmed version is offered as a snapshot. API servers confirm it with a bookmark about every minute.</summary>
    private static readonly TimeSpan MaxSnapshotAge = TimeSpan.FromMinutes(3);

    /// <summary>The kind in the version that was listed last.</summary>
    private ResourceKind<T> _served = kind with { };

    private CachedList<T>? _cachedList;
    private string? _version;
    private long? _confirmedAt;
    private bool _isSnapshotUnconfirmed;
    private int _throttles;

    // Whether the server accepted the last watch, and it ended within MinRetryDelay.
    private bool _wasWatchCutShort;

    // Attempts since a watch last worked.
    private int _attempts;

    /// <summary>
    /// Whether a kind with many objects is listed from the API server's cache, once that has caught up with etcd. Before Kubernetes 1.31, other lists
    /// make etcd read all objects of the kind, whatever the selector.
    /// </summary>
    /// <remarks>The cache returns a list in one piece, so this is for a small result (Kubernetes API concepts, "Resource versions").</remarks>
    public bool ListsFromCache { get; init; }

    /// <summary>Called after each complete list, once all its objects have been reported.</summary>
    internal Action? OnListed { get; init; }

    /// <summary>
    /// Whether the kind is optional. While its CRD is missing, the informer is empty, reports no fault, and waits for the CRD. If the kind disappears
    /// while it has objects, they stay in effect, and a fault is reported.
    /// </summary>
    public bool IsOptional { get; init; }

    /// <summary>Whether to log that the kind's definition is missing. It is a fault either way.</summary>
    public bool LogsMissingKind { get; init; } = true;

    /// <summary>A snapshot source that is tried before each list. If the API server rejects the snapshot's version, the informer lists.</summary>
    public SnapshotSource<TCached>? InitialSnapshot { get; init; }

    /// <summary>A starting point for another informer with the same query. Null unless the API server has recently confirmed its version.</summary>
    public InformerSnapshot<TCached>? Snapshot =>
        _confirmedAt is { } confirmed && time.GetElapsedTime(confirmed) < MaxSnapshotAge && _version is { } version ? new(Objects, version) : null;

    /// <summary>Whether the kind's CRD is known to be missing.</summary>
    public bool IsKindMissing { get; private set; }

    /// <summary>The name in messages. It includes the selector, because an agent may watch one kind twice, such as its own Node and all Nodes.</summary>
    private string DisplayName => (query.FieldSelector ?? query.LabelSelector) is { } selector ? $"{kind} ({selector})" : $"{kind}";

    /// <summary>Whether the current fault can recur although lists succeed and watches are accepted. Then it ends only when a watch works.</summary>
    private bool NeedsWorkingWatch => Fault is { } fault && (_wasWatchCutShort || fault.Fault == ApiFault.Expired);

    /// <summary>Lists and watches until cancelled.</summary>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var hasRetriedList = false;
        while (true)
        {
            var isFreshList = _version is null;
            KubernetesException? failure = null;
            if (_attempts == 0)
                hasRetriedList = false;
            _attempts++;
            try
            {
                if (isFreshList)
                    await LoadAsync(cancellationToken);
                await WatchAsync(cancellationToken);
                if (_attempts == 0)
                    continue;
            }
            catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
            {
                (_version, _confirmedAt) = (null, null);
                failure = await WaitForKindAsync(e, cancellationToken);
            }
            catch (KubernetesException e)
            {
                (failure, _confirmedAt) = (e, null);
                if (e.Fault == ApiFault.Expired)
                    _version = null;
                // An expired version is a fault only if it comes from a list that was just read.
                if (e.Fault == ApiFault.Expired && (!isFreshList || _isSnapshotUnconfirmed || _attempts == 0))
                    continue;
                // Even that is normal once: the cache of a restarted API server may begin after the version of a list that it has served.
                if (e.Fault == ApiFault.Expired && !hasRetriedList)
                {
                    hasRetriedList = true;
                    continue;
                }
                // An API server that starts refuses requests for a moment. The outage before that must not delay the next attempt.
                if (e.Fault == ApiFault.Forbidden && Fault?.Fault != ApiFault.Forbidden)
                    _attempts = 1;
                RecordFault(e);
            }
            if (failure is { IsSuppressed: true })
                _attempts = 0;
            var delay = (failure is { IsTransient: false } ? PermanentFaultBackoff : TransientFaultBackoff).Delay(Math.Max(1, _attempts));
            await Task.Delay(delay * (1 + (jitter?.Invoke() ?? 0)), time, cancellationToken);
        }
    }

    /// <summary>Makes the next <see cref="RunAsync"/> begin with a list of these objects. The cache and the fault stay until then.</summary>
    internal void Reset(ObjectQuery objects) => (query, _cachedList, _version, _confirmedAt, _attempts) = (objects, null, null, null, 0);

    private async Task LoadAsync(CancellationToken cancellationToken)
    {
        var mayUseSnapshot = !_isSnapshotUnconfirmed;
        _isSnapshotUnconfirmed = false;
        if (mayUseSnapshot && InitialSnapshot is { } snapshotSource && await TryLoadAsync(snapshotSource, cancellationToken))
            _isSnapshotUnconfirmed = true;
        else
            await TryLoadAsync(ListAsync, cancellationToken);
    }

    private async Task<bool> TryLoadAsync(SnapshotSource<TCached> source, CancellationToken cancellationToken)
    {
        var all = ImmutableSortedDictionary.CreateBuilder<ObjectKey, TCached>();
        string? version = null;
        try
        {
            version = await source((key, cached) => all[key] = cached, cancellationToken);
        }
        finally
        {
            // Subscribers may have indexed these objects already, and no later list would report their deletion.
            if (version is null)
            {
                foreach (var key in all.Keys.Where(key => !Objects.ContainsKey(key)))
                    OnChanged?.Invoke(key, default);
            }
        }
        if (version is null)
            return false;
        IsKindMissing = false;
        ReplaceObjects(all.ToImmutable());
        ConfirmVersion(version);
        if (!NeedsWorkingWatch)
            ClearFault();
        return true;
    }

    private async Task<string?> ListAsync(Action<ObjectKey, TCached> add, CancellationToken cancellationToken)
    {
        ObjectPage<T> page = null!;
        await kind.InServedVersionAsync(async served =>
        {
            if (served.Version != _served.Version)
                (_served, _cachedList) = (served, null);
            var cached = ListsFromCache ? await (_cachedList ??= new(api, served, query, time)).TryReadAsync(cancellationToken) : null;
            page = cached ?? await api.ListAsync(served, query, PageSize, continueFrom: null, resourceVersion: null, cancellationToken);
        });
        while (true)
        {
            foreach (var o in page.Items)
                add(ObjectKey.Of(o), transform(o));
            if (page.Continue is null)
                return page.ResourceVersion;
            page = await api.ListAsync(_served, query, PageSize, page.Continue, resourceVersion: null, cancellationToken);
        }
    }

    private void ReplaceObjects(ImmutableSortedDictionary<ObjectKey, TCached> all)
    {
        var before = Objects;
        Objects = all;
        HasSynced = true;
        if (OnChanged is { } notify)
        {
            foreach (var removed in before.Keys.Where(key => !all.ContainsKey(key)))
                notify(removed, default);
            foreach (var (key, cached) in all)
                notify(key, cached);
        }
        OnListed?.Invoke();
        Changed.Raise();
    }

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        long? acceptedAt = null;
        using var ended = new CancellationTokenSource();
        try
        {
            await foreach (var e in api.WatchAsync(_served, query, _version!, Accepted, cancellationToken))
                Apply(e);
        }
        finally
        {
            ended.Cancel();
            var hasLasted = acceptedAt is { } at && time.GetElapsedTime(at) >= MinRetryDelay;
            _wasWatchCutShort = acceptedAt is not null && !hasLasted;
            // A server that ends each watch at once gets a backoff too.
            _attempts = hasLasted ? 0 : Math.Max(1, _attempts);
        }

        // Unchanged objects cause no events, and bookmarks are optional, so an accepted watch must be enough to clear a fault.
        void Accepted()
        {
            acceptedAt = time.GetTimestamp();
            if (NeedsWorkingWatch)
                _ = ClearFaultIfWatchLastsAsync(ended.Token);
            else
                ClearFault();
        }
    }

    private async Task ClearFaultIfWatchLastsAsync(CancellationToken watchEnded)
    {
        try
        {
            await Task.Delay(MinRetryDelay, time, watchEnded);
        }
        catch (OperationCanceledException)
        {
            return;
        }
        if (!watchEnded.IsCancellationRequested)
            ClearFault();
    }

    private void Apply(WatchEvent<T> e)
    {
        (_isSnapshotUnconfirmed, _attempts) = (false, 0);
        ConfirmVersion(e.Version);
        ClearFault();
        if (e is WatchEvent<T>.Upserted upserted)
            Set(ObjectKey.Of(upserted.Object), transform(upserted.Object));
        else if (e is WatchEvent<T>.Deleted deleted)
            Remove(ObjectKey.Of(deleted.Object));
    }

    /// <summary>Handles a 404: checks that the kind is really absent, and watches its definition. Polling would be most of an idle agent's requests.</summary>
    /// <returns>Why the definition can't be watched, or null.</returns>
    private async Task<KubernetesException?> WaitForKindAsync(KubernetesException notFound, CancellationToken cancellationToken)
    {
        var (definitions, byName) = (CustomResourceDefinitionObject.Resource, ServedVersions.DefinitionQuery(kind));
        var isAbsent = false;
        try
        {
            var crds = await api.ListAsync(definitions, byName, limit: 0, continueFrom: null, resourceVersion: null, cancellationToken);
            if (crds.Items.SelectMany(definition => definition.ServedVersions).Any(kind.Versions.Contains))
            {
                // This API server is starting or stale, or has just stopped serving the version that was watched.
                RecordFault(notFound);
                return null;
            }
            isAbsent = true;
            if (ServedVersions.FindUnsupported(kind, crds.Items) is { } unsupported)
                RecordFault(unsupported);
            else
                HandleMissingKind(notFound);
            await foreach (var e in api.WatchAsync(definitions, byName, crds.ResourceVersion, onAccepted: null, cancellationToken))
            {
                _attempts = 0;
                if (e is WatchEvent<CustomResourceDefinitionObject>.Deleted or WatchEvent<CustomResourceDefinitionObject>.Upserted)
                    break;
            }
            return null;
        }
        catch (KubernetesException e)
        {
            if (!isAbsent)
                RecordFault(e);
            return e;
        }
    }

    private void HandleMissingKind(KubernetesException notFound)
    {
        IsKindMissing = true;
        if (IsOptional && Objects.IsEmpty)
        {
            ReplaceObjects(Objects);
            ClearFault();
            return;
        }
        RecordFault(new KubernetesException(notFound.Request, ApiFault.NotFound, $"{notFound.Reason}; apply the CustomResourceDefinition {kind}", true));
    }

    private void ConfirmVersion(string? version)
    {
        _version = version ?? _version;
        _confirmedAt = time.GetTimestamp();
    }

    private void ClearFault()
    {
        _throttles = 0;
        if (Fault is null)
            return;
        Fault = null;
        log.LogWarning("{Resource}: the Kubernetes API answers again", DisplayName);
        Changed.Raise();
    }

    private void RecordFault(KubernetesException e)
    {
        if (e.Fault == ApiFault.TooManyRequests && ++_throttles <= ToleratedThrottles)
            return;
        var isNewFault = Fault?.Fault != e.Fault;
        Fault = e;
        if (!isNewFault)
            return;
        if (e.Fault == ApiFault.Forbidden)
        {
            log.LogWarning("{Resource} can't be watched, so their last known state stays in effect: {Reason}; "
                + "apply the ClusterRole of this release's manifests", DisplayName, e.Message);
        }
        else if (LogsMissingKind || e.Fault != ApiFault.NotFound)
            log.LogWarning("{Resource} can't be watched, so their last known state stays in effect: {Reason}", DisplayName, e.Message);
        Changed.Raise();
    }
}
