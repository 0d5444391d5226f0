using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Keeps the PodIPClaim objects and the cluster's claims in sync. Runs on the leader.</summary>
/// <remarks>An object marked for deletion frees its addresses at once. A missing one does so after a delay: an etcd restore may have lost it.</remarks>
internal sealed class ClaimController
{
    private readonly LeaderTerm _term;
    private readonly KnownNamespaces _namespaces;
    private readonly PoolWatch _pools;
    private readonly ClusterEntity<Allocations> _allocator;
    private readonly Informer<PodIPClaimObject, ObservedClaim> _objects;
    private readonly DeletionCheck<PodIPClaimObject> _deletions;
    private readonly QuarantineTimer<string, IpClaim> _missing;
    private readonly QuarantineTimer<string, WaitingPod> _waiting;
    private readonly ObjectWriter _writer;
    private readonly ClaimPublisher _publisher;
    private readonly ChangeSignal _objectsChanged = new();
    private (long Changes, ImmutableSortedDictionary<ObjectKey, ObservedClaim> Objects)? _reported;
    private (object? State, long Changes) _reconciled;

    public ClaimController(LeaderTerm term, IKubernetesApi api, KnownNamespaces namespaces, PoolWatch pools, KubernetesLink kubernetes, WorkQueues queues,
        ILogger<ClaimController> log)
    {
        (_term, _namespaces, _pools, _allocator) = (term, namespaces, pools, term.Entities.Get(IpAllocator.Stream));
        (_missing, _waiting) = (new(term.Time), new(term.Time));
        _writer = new(api, queues, "claim-objects", "a PodIPClaim can't be updated; retrying", log);
        _publisher = new ClaimPublisher(_writer, kubernetes, term.Time);
        _deletions = new(api, PodIPClaimObject.Resource, ProtectionFinalizer.Name, queues, log);
        _objects = new(api, PodIPClaimObject.Resource, ObjectQuery.All, ObservedClaim.Of, term.Time, log)
        {
            IsOptional = true,
            OnChanged = (key, observed) =>
            {
                if (observed is null)
                    _writer.OnDeleted(PodIPClaimObject.Resource, key);
            },
        };
    }

    private Allocations State => _allocator.State;

    private ChangeSignal[] Inputs => [_objectsChanged, _deletions.Changed, _namespaces.Changed, _pools.Changed];

    public Task WatchAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        _objects.RunAsync(token), _writer.RunAsync(token), _deletions.RunAsync(_objects, observed => observed.Object, token),
        _writer.ForwardChangesAsync(_objects, _objectsChanged, token), .. Inputs.Select(signal => signal.ForwardAsync(_term.Changed, token)),
    ], cancellationToken);

    /// <summary>The requests for specific addresses of a pool that is about to take effect.</summary>
    /// <returns>Null while they are unknown.</returns>
    public ImmutableArray<ClaimRequest>? WaitingFor(IpPool pool)
    {
        var waiting = _objects.Objects.Values.Where(observed => observed.Request.Pool == pool.Name && NeedsAddresses(observed)).ToList();
        if (_objects is { HasSynced: false, Fault: null } || waiting.Count > 0 && !_namespaces.IsCacheSynced)
            return null;
        return
        [
            .. waiting.Where(observed => Permits(pool, observed)).Select(observed => observed.RequestWithStatusAddresses)
                .Where(request => !request.Addresses.IsEmpty).Take(IpAllocator.MaxEventsPerCommit - 1),
        ];
    }

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        if (_objects.IsKindMissing && !State.Claims.IsEmpty)
            _term.ReportFault($"the CustomResourceDefinition {PodIPClaimObject.Resource} is missing: apply it again. The claims keep their addresses");
        var (before, changes) = (State, Inputs.Sum(signal => signal.Count));
        var isUnchanged = ReferenceEquals(_reconciled.State, State) && _reconciled.Changes == changes;
        if (isUnchanged || _objects is not { HasSynced: true, Fault: null })
            return null;
        var objects = ReportedObjects();
        var present = objects.Values.Select(observed => observed.Key).ToHashSet(StringComparer.Ordinal);
        var missing = State.Claims.Where(claim => !present.Contains(claim.Key)).ToList();
        // Without the definition, users can't apply their claims again.
        var (expired, nextExpiry) = _missing.Update(
            missing.Where(claim => claim.Value.Binding is null && !_objects.IsKindMissing).ToImmutableSortedDictionary(), _term.Settings.Quarantine);
        var changed = objects.Values.Where(observed => !_publisher.IsInSync(observed, Find(observed)) && !_deletions.IsUncertain(observed.Object)).ToList();
        var refusals = new Dictionary<string, string>(StringComparer.Ordinal);
        var retry = await SetOwnersAsync(changed, cancellationToken)
            ?? await ReleaseAsync(KeysOf(changed, (observed, _) => observed.IsDeleting), "it was deleted", cancellationToken)
            ?? await ReleaseAsync(KeysOf(changed, (observed, claim) => observed.Replaces(claim)), "a new object asks for others", cancellationToken)
            ?? await ReleaseAsync(State.Claims.Where(c => ClaimOwnership.IsObsolete(c.Value)).Select(c => c.Key), "its pod is gone", cancellationToken)
            ?? await ReleaseAsync(expired.Keys, "its object is gone", cancellationToken)
            ?? await ReserveAsync(changed, refusals, cancellationToken);
        if (retry is not null)
            return retry;
        var next = LeaderTerm.MinDelay(nextExpiry, Publish(changed, missing.Select(claim => claim.Key), refusals));
        _reconciled = (next is null ? before : null, changes);
        // Run again at once if the state has changed: a command may have loaded other nodes' events, and a release may allow a pool's removal.
        return ReferenceEquals(before, State) ? next : TimeSpan.Zero;
    }

    /// <summary>The objects at their last reported change.</summary>
    /// <remarks>With the latest ones, each pass of a burst would reserve a few more claims, and so cause the next pass.</remarks>
    private ImmutableSortedDictionary<ObjectKey, ObservedClaim> ReportedObjects()
    {
        if (_reported?.Changes != _objectsChanged.Count)
            _reported = (_objectsChanged.Count, _objects.Objects);
        return _reported.Value.Objects;
    }

    private IpClaim? Find(ObservedClaim observed) => State.Claims.GetValueOrDefault(observed.Key);

    private bool NeedsAddresses(ObservedClaim observed) =>
        observed is { IsDeleting: false, Fault: null } && Find(observed) is null && !ClaimOwnership.IsStale(observed, null);

    /// <summary>The claims that meet a condition together with their own object.</summary>
    private IEnumerable<string> KeysOf(List<ObservedClaim> objects, Func<ObservedClaim, IpClaim, bool> condition) =>
        objects.Where(observed => Find(observed) is { } claim && !ClaimOwnership.IsStale(observed, claim) && condition(observed, claim))
            .Select(observed => observed.Key);

    private async Task<TimeSpan?> SetOwnersAsync(List<ObservedClaim> changed, CancellationToken cancellationToken)
    {
        var statefulSets = new Lazy<ILookup<(string, string), ClaimOwner>>(() => ClaimOwnership.StatefulSetsOf(_objects.Objects.Values));
        var changes = new List<OwnerChange>();
        foreach (var observed in changed.Where(observed => !observed.IsDeleting))
        {
            if (Find(observed) is { } claim && !ClaimOwnership.IsStale(observed, claim) && !observed.Replaces(claim)
                && ClaimOwnership.OwnerOf(observed, claim, (ns, name) => statefulSets.Value[(ns, name)].FirstOrDefault()) is var owner && owner != claim.Owner)
                changes.Add(new OwnerChange(observed.Key, claim.Owner, owner));
        }
        foreach (var batch in changes.Chunk(IpAllocator.MaxEventsPerCommit / 2))
        {
            if (_term.RetryIfFailed(await _allocator.AskAsync(new IpAllocator.Command.SetOwners([.. batch]), cancellationToken)) is { } retry)
                return retry;
        }
        return null;
    }

    private async Task<TimeSpan?> ReleaseAsync(IEnumerable<string> keys, string reason, CancellationToken cancellationToken)
    {
        var unbound = keys.Select(key => (Key: key, Claim: State.Claims.GetValueOrDefault(key)!)).Where(entry => entry.Claim is { Binding: null }).ToList();
        foreach (var batch in unbound.Chunk(IpAllocator.MaxEventsPerCommit))
        {
            if (_term.RetryIfFailed(await _allocator.AskAsync(new IpAllocator.Command.Release([.. batch], reason), cancellationToken)) is { } retry)
                return retry;
        }
        return null;
    }

    private async Task<TimeSpan?> ReserveAsync(List<ObservedClaim> changed, Dictionary<string, string> refusals, CancellationToken cancellationToken)
    {
        var requests = new List<ClaimRequest>();
        foreach (var observed in changed.Where(NeedsAddresses))
        {
            var ns = observed.Object.Metadata.Namespace;
            if (State.Pools.GetValueOrDefault(observed.Request.Pool) is { } pool && !Permits(pool, observed))
                refusals[observed.Key] = $"the namespaceSelector of PodIPPool {pool.Name} does not select the namespace {ns}: name another pool";
            else if (_pools.Find(observed.Request.Pool) is { IsDeleting: true })
                refusals[observed.Key] = $"PodIPPool {observed.Request.Pool} is being deleted: name another pool";
            // A request for a specific address does not wait for the finalizer, because a claim for any address could take it meanwhile.
            else if (ProtectionFinalizer.IsSetOn(observed.Object) || !observed.Request.Addresses.IsEmpty)
                requests.Add(observed.RequestWithStatusAddresses);
        }
        foreach (var batch in requests.OrderByDescending(request => request.Addresses.Length).Chunk(IpAllocator.MaxEventsPerCommit))
        {
            var result = await _allocator.AskAsync(new IpAllocator.Command.Reserve([.. batch]), cancellationToken);
            if (result is not AskResult.Replied { Reply: IpAllocator.Reply.Reserved reserved })
                return _term.ReportAndRequeue(result);
            foreach (var (key, reason) in reserved.Refused)
                refusals[key] = reason.Message;
        }
        return null;
    }

    /// <summary>Enforces the pool's namespaceSelector, so that one namespace can't exhaust another's pool.</summary>
    private bool Permits(IpPool pool, ObservedClaim observed) =>
        PoolSelectorLabels.Matches(pool.Selection.Namespaces, _namespaces.LabelsOf(observed.Object.Metadata.Namespace!)) == true;

    /// <returns>When the next entry of a waiting pod expires.</returns>
    private TimeSpan? Publish(List<ObservedClaim> changed, IEnumerable<string> missing, Dictionary<string, string> refusals)
    {
        foreach (var key in _objects.IsKindMissing ? [] : missing)
        {
            if (State.Claims.GetValueOrDefault(key) is { Owner: not null } claim)
                _publisher.Create(key, claim);
        }
        var waiting = changed.Where(observed => observed.Object.Status?.Waiting is not null);
        var (expired, next) = _waiting.Update(
            waiting.ToImmutableSortedDictionary(observed => observed.Key, observed => observed.Object.Status!.Waiting!), WaitingPodReporter.Lifetime);
        changed.ForEach(observed => _publisher.Update(observed, Find(observed), refusals.GetValueOrDefault(observed.Key), expired.ContainsKey(observed.Key)));
        _writer.Prune();
        return next;
    }
}
