using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>The present objects of one kind. One list and one watch keep them up to date, for any number of followers.</summary>
/// <remarks>
/// <para>
/// The informer keeps only what <c>keep</c> makes of each object, so large objects cost no memory. Followers learn that something changed, not what.
/// They look at the present objects, so a slow one misses nothing.
/// </para>
/// <para>
/// When a watch ends, the next one continues from its last version. If that version is too old (410), the informer lists again, which also shows what
/// was deleted meanwhile. After a failure it keeps the known objects and waits, longer each time. Used on one loop.
/// </para>
/// </remarks>
/// <param name="keep">Called once for each object that comes.</param>
/// <param name="report">Receives a sentence when the API stops answering, and when it answers again.</param>
/// <param name="jitter">
/// From 0 to 1, drawn for each pause, so that a thousand followers do not return to a new server at the same moment.
/// </param>
public sealed class Informer<T, TKept>(IKubernetesApi api, ResourceKind<T> kind, ObjectQuery query, Func<T, TKept> keep, TimeProvider time,
    Action<string> report, Func<double>? jitter = null)
    where T : class, IApiObject
{
    /// <summary>The most objects that are in memory in full at a time.</summary>
    public const int PageSize = 500;

    /// <summary>A healthy API server answers 429 for a moment, while it fills its cache of a new kind. Only more than so many in a row are a fault.</summary>
    private const int ToleratedThrottles = 2;

    private static readonly TimeSpan LeastPause = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan AbsentPause = TimeSpan.FromMinutes(1);

    /// <summary>API servers send a bookmark about every minute. A watch from a version that etcd does not have, as after a restore, gets none.</summary>
    private static readonly TimeSpan MaxSnapshotAge = TimeSpan.FromMinutes(3);

    private readonly Backoff _backoff = new(LeastPause, TimeSpan.FromSeconds(30));
    private string? _version;
    private string? _seen;
    private long? _heardAt;
    private bool _isCacheBehind;
    private bool _isCopyUnconfirmed;
    private int _throttles;

    /// <summary>
    /// Whether lists may come from the API server's cache. The first one may then be old, and the watch brings what it lacks. Other lists make etcd
    /// read all objects of the kind, unless the query names one.
    /// </summary>
    /// <remarks>The cache gives a list in one piece, so this is for few or small objects (Kubernetes API concepts, "Resource versions").</remarks>
    public bool TakesCached { get; init; }

    /// <summary>
    /// Called for each object that has come, with what is kept of it, and with nothing once it is gone. A new list tells of all objects again.
    /// </summary>
    public Action<ObjectKey, TKept?>? Told { get; init; }

    /// <summary>
    /// Whether a cluster may lack the kind. That is no fault then: nothing is reported, there are no objects, and the informer waits for its definition.
    /// </summary>
    public bool MayBeAbsent { get; init; }

    /// <summary>Tried before each list. If the API server refuses the copy's version, a list follows.</summary>
    public SnapshotSource<TKept>? Copy { get; init; }

    /// <summary>What another informer of the same query can start from. Null unless the API server has recently confirmed it.</summary>
    public InformerSnapshot<TKept>? Snapshot =>
        _heardAt is { } heard && time.GetElapsedTime(heard) < MaxSnapshotAge && _version is { } version ? new(Objects, version) : null;

    /// <summary>Raised after each change of <see cref="Objects"/>, <see cref="HasSynced"/> or <see cref="Fault"/>.</summary>
    public ChangeSignal Changed { get; } = new();

    /// <summary>Whether all objects have been read once.</summary>
    public bool HasSynced { get; private set; }

    /// <summary>The objects as last read.</summary>
    public ImmutableSortedDictionary<ObjectKey, TKept> Objects { get; private set; } = ImmutableSortedDictionary<ObjectKey, TKept>.Empty;

    /// <summary>Why the objects can't be followed at present, or null.</summary>
    public KubernetesException? Fault { get; private set; }

    /// <summary>An agent may follow one kind twice: its own Node and all of them, for example.</summary>
    private string Subject => (query.FieldSelector ?? query.LabelSelector) is { } selector ? $"{kind} ({selector})" : $"{kind}";

    /// <summary>Follows the objects until cancelled.</summary>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (true)
        {
            var began = time.GetTimestamp();
            var isAnew = _version is null;
            try
            {
                if (isAnew)
                    await LoadAsync(cancellationToken);
                await WatchAsync(cancellationToken);
                // A server that ends each watch at once must not be asked without end.
                if (time.GetElapsedTime(began) < LeastPause)
                    await PauseAsync(cancellationToken);
            }
            catch (KubernetesException e) when (MayBeAbsent && e.Fault == ApiFault.NotFound)
            {
                _version = null;
                Take(ImmutableSortedDictionary<ObjectKey, TKept>.Empty);
                Heard(null);
                var pause = await WaitForDefinitionAsync(cancellationToken) ? LeastPause : AbsentPause;
                await Task.Delay(pause * (1 + (jitter?.Invoke() ?? 0)), time, cancellationToken);
            }
            catch (KubernetesException e)
            {
                _heardAt = null;
                var isAtOnce = isAnew && !_isCopyUnconfirmed && time.GetElapsedTime(began) < LeastPause;
                // A cache that has not come as far as this follower answers with a timeout. With an etcd from a backup it never comes as far.
                _isCacheBehind = e.Fault is ApiFault.Timeout or ApiFault.Expired && (_version is null || isAtOnce);
                if (e.Fault == ApiFault.Expired)
                    _version = null;
                // A watch may end with an expired version, and a new list follows at once. Only if the version of that list expires at once too,
                // report it and pause.
                if (e.Fault == ApiFault.Expired && !isAtOnce)
                    continue;
                if (e.Fault != ApiFault.TooManyRequests || ++_throttles > ToleratedThrottles)
                    Failed(e);
                if (e.Fault == ApiFault.NotFound && await WaitForDefinitionAsync(cancellationToken))
                    _backoff.Reset();
                await PauseAsync(cancellationToken);
            }
        }
    }

    private async Task LoadAsync(CancellationToken cancellationToken)
    {
        var mayCopy = !_isCopyUnconfirmed;
        _isCopyUnconfirmed = false;
        if (mayCopy && Copy is { } copy && await TryLoadAsync(copy, cancellationToken))
            _isCopyUnconfirmed = true;
        else
            await TryLoadAsync(ListAsync, cancellationToken);
    }

    private async Task<bool> TryLoadAsync(SnapshotSource<TKept> source, CancellationToken cancellationToken)
    {
        var all = ImmutableSortedDictionary.CreateBuilder<ObjectKey, TKept>();
        string? version = null;
        try
        {
            version = await source((key, kept) => all[key] = kept, cancellationToken);
        }
        finally
        {
            // Followers may have indexed these objects already, and no later list would report their deletion.
            if (version is null)
            {
                foreach (var key in all.Keys.Where(key => !Objects.ContainsKey(key)))
                    Told?.Invoke(key, default);
            }
        }
        if (version is null)
            return false;
        Take(all.ToImmutable());
        Heard(version);
        return true;
    }

    private async Task<string?> ListAsync(Action<ObjectKey, TKept> add, CancellationToken cancellationToken)
    {
        ObjectPage<T> page;
        string? next = null;
        // With a limit, only "0" is answered from the cache.
        var from = TakesCached && !_isCacheBehind ? _seen ?? "0" : null;
        do
        {
            page = await api.ListAsync(kind, query, from is null or "0" ? PageSize : 0, next, next is null ? from : null, cancellationToken);
            foreach (var o in page.Items)
                add(ObjectKey.Of(o), keep(o));
            next = page.Continue;
        }
        while (next is not null);
        return page.ResourceVersion;
    }

    private void Take(ImmutableSortedDictionary<ObjectKey, TKept> all)
    {
        var before = Objects;
        Objects = all;
        HasSynced = true;
        if (Told is { } told)
        {
            foreach (var gone in before.Keys.Where(key => !all.ContainsKey(key)))
                told(gone, default);
            foreach (var (key, kept) in all)
                told(key, kept);
        }
        Changed.Raise();
    }

    private async Task WatchAsync(CancellationToken cancellationToken)
    {
        // Quiet objects send no event, and bookmarks are optional, so an accepted watch must be enough to end a fault.
        await foreach (var e in api.WatchAsync(kind, query, _version!, ClearFault, cancellationToken))
        {
            _isCopyUnconfirmed = false;
            switch (e)
            {
                case WatchEvent<T>.Put put:
                    var (before, kept) = (Objects, keep(put.Object));
                    // This returns the same dictionary if it has an equal value.
                    Objects = Objects.SetItem(ObjectKey.Of(put.Object), kept);
                    Heard(put.Object.Metadata.ResourceVersion);
                    Told?.Invoke(ObjectKey.Of(put.Object), kept);
                    if (ReferenceEquals(before, Objects))
                        continue;
                    break;
                case WatchEvent<T>.Deleted deleted:
                    Objects = Objects.Remove(ObjectKey.Of(deleted.Object));
                    Heard(deleted.Object.Metadata.ResourceVersion);
                    Told?.Invoke(ObjectKey.Of(deleted.Object), default);
                    break;
                case WatchEvent<T>.Bookmark bookmark:
                    Heard(bookmark.ResourceVersion);
                    continue;
            }
            Changed.Raise();
        }
    }

    /// <summary>Watches for the kind's CustomResourceDefinition. Polling for absent kinds would be most of an idle agent's requests.</summary>
    /// <returns>Whether it has just been created. False when the watch has ended or is not permitted, or if it exists but the kind is not served.</returns>
    private async Task<bool> WaitForDefinitionAsync(CancellationToken cancellationToken)
    {
        var (definitions, named) = (CustomResourceDefinitionObject.Resource, new ObjectQuery(FieldSelector: $"metadata.name={kind}"));
        try
        {
            var known = await api.ListAsync(definitions, named, limit: 0, continueFrom: null, "0", cancellationToken);
            return known.Items.IsEmpty && await api.WatchAsync(definitions, named, known.ResourceVersion, accepted: null, cancellationToken)
                .AnyAsync(e => e is WatchEvent<CustomResourceDefinitionObject>.Put, cancellationToken);
        }
        catch (KubernetesException)
        {
            return false;
        }
    }

    private void Heard(string? version)
    {
        _seen = _version = version ?? _version;
        _heardAt = time.GetTimestamp();
        _backoff.Reset();
        ClearFault();
    }

    private void ClearFault()
    {
        _throttles = 0;
        if (Fault is null)
            return;
        Fault = null;
        report($"{Subject}: the Kubernetes API answers again");
        Changed.Raise();
    }

    private void Failed(KubernetesException e)
    {
        var isNews = Fault?.Fault != e.Fault;
        Fault = e;
        if (!isNews)
            return;
        report($"{Subject} can't be watched, so their last known state stays in effect: {e.Message}");
        Changed.Raise();
    }

    private Task PauseAsync(CancellationToken cancellationToken) => Task.Delay(_backoff.Next() * (1 + (jitter?.Invoke() ?? 0)), time, cancellationToken);
}
