using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Agent.Kubernetes;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Keeps the PodIPClaim objects and the cluster's claims in sync.</summary>
/// <remarks>An object marked for deletion frees its addresses at once. A missing one does so after a delay: an etcd restore may have lost it.</remarks>
internal sealed class ClaimController(LeaderTerm term, IKubernetesApi api, KnownNamespaces namespaces, ILogger<ClaimController> log) : ISingletonController
{
    private readonly ClusterEntity<Allocations> _allocator = term.Entities.Get(IpAllocator.Stream);
    private readonly Informer<PodIPClaimObject, ObservedClaim> _objects =
        new(api, PodIPClaimObject.Resource, ObjectQuery.All, ObservedClaim.Of, term.Time, log) { IsOptional = true };

    private readonly QuarantineTimer<string, IpClaim> _missing = new(term.Time);
    private readonly ObjectWriter _writer = new(api, term.Time, log);

    /// <summary>The objects whose status is up to date, each with the claim that the status shows. A pass skips them until the claim changes.</summary>
    private readonly ConditionalWeakTable<ObservedClaim, IpClaim> _inSync = [];

    private (object? Objects, object? State, long Namespaces) _reconciled;

    private Allocations State => _allocator.State;

    public Task WatchAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        _objects.RunAsync(token), _writer.RunAsync(token), _objects.Changed.ForwardAsync(term.Changed, token),
        namespaces.Changed.ForwardAsync(term.Changed, token),
    ], cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        var (objects, before, labels) = (_objects.Objects, State, namespaces.Changed.Count);
        var isUnchanged = ReferenceEquals(_reconciled.Objects, objects) && ReferenceEquals(_reconciled.State, State) && _reconciled.Namespaces == labels;
        if (isUnchanged || _objects is not { HasSynced: true, Fault: null })
            return null;
        var present = objects.Values.Select(observed => observed.Key).ToHashSet(StringComparer.Ordinal);
        var missing = State.Claims.Where(claim => !present.Contains(claim.Key)).ToList();
        var (expired, next) = _missing.Update(missing.Where(claim => claim.Value.Binding is null).ToImmutableSortedDictionary(), term.Settings.Quarantine);
        var changed = objects.Values.Where(observed => !_inSync.TryGetValue(observed, out var published) || published != Find(observed)).ToList();
        var refusals = new Dictionary<string, string>(StringComparer.Ordinal);
        var retry = await ReleaseAsync(changed.Where(observed => observed.IsDeleting).Select(observed => observed.Key), "it was deleted", cancellationToken)
            ?? await ReleaseAsync(missing.Where(claim => IsObsolete(claim.Value)).Select(claim => claim.Key), "its pod is gone", cancellationToken)
            ?? await ReleaseAsync(expired.Keys, "its object is gone", cancellationToken)
            ?? await ReserveAsync(changed, refusals, cancellationToken);
        if (retry is not null)
            return retry;
        foreach (var (key, claim) in missing.Where(claim => claim.Value.Owner is not null && State.Claims.ContainsKey(claim.Key)))
            _writer.Create(PodIPClaimObject.Resource, ObjectOf(key, claim));
        changed.ForEach(observed => Publish(observed, refusals.GetValueOrDefault(observed.Key)));
        _writer.Commit();
        _reconciled = (next is null ? objects : null, before, labels);
        // Run again at once if the state has changed: a command may have loaded other nodes' events, and a release may allow a pool's removal.
        return ReferenceEquals(before, State) ? next : TimeSpan.Zero;
    }

    /// <summary>A claim that Fabric made for a single pod ends with that pod's sandbox, so that finished Jobs keep no addresses.</summary>
    private static bool IsObsolete(IpClaim claim) => claim is { Binding: null, Owner.Kind: "Pod" };

    /// <summary>Builds a claim's PodIPClaim object. The spec has the addresses, because backups often omit the status.</summary>
    private static PodIPClaimObject ObjectOf(string key, IpClaim claim)
    {
        var ((ns, name), owner) = (ObservedClaim.ParseKey(key), claim.Owner!);
        return new PodIPClaimObject(
            new ObjectMeta(name, ns, OwnerReferences: [new(owner.ApiVersion, owner.Kind, owner.Name, owner.Uid)], Finalizers: [ObjectWriter.Finalizer]),
            new PodIPClaimSpec(claim.Pool, [.. claim.Addresses.Select(address => $"{address}")]));
    }

    private static ReadyCondition ConditionOf(ObservedClaim observed, IpClaim claim)
    {
        if (observed.IsDeleting)
            return ReadyCondition.False(ReadyCondition.InUse, $"the claim is deleted when its pod {claim.Binding?.Pod.Name} is gone");
        if (observed.Fault is not null || !ClaimRules.Satisfies(claim, observed.Request))
            return ReadyCondition.False(ReadyCondition.Immutable, $"the claim keeps its addresses of PodIPPool {claim.Pool}: restore the spec, or recreate the claim");
        return claim.Binding is { } binding
            ? new ReadyCondition(true, "Bound", $"pod {binding.Pod.Name} on node {binding.Node.Node} has the addresses")
            : new ReadyCondition(true, "Reserved", "the addresses are reserved, and no pod has them");
    }

    private IpClaim? Find(ObservedClaim observed) => State.Claims.GetValueOrDefault(observed.Key);

    private async Task<TimeSpan?> ReleaseAsync(IEnumerable<string> keys, string reason, CancellationToken cancellationToken)
    {
        foreach (var unbound in keys.Where(key => State.Claims.GetValueOrDefault(key) is { Binding: null }).Chunk(IpAllocator.MaxEventsPerCommit))
        {
            if (term.RetryIfFailed(await _allocator.AskAsync(new IpAllocator.Command.Release([.. unbound], reason), cancellationToken)) is { } retry)
                return retry;
        }
        return null;
    }

    private async Task<TimeSpan?> ReserveAsync(List<ObservedClaim> changed, Dictionary<string, string> refusals, CancellationToken cancellationToken)
    {
        var requests = new List<ClaimRequest>();
        foreach (var observed in changed.Where(observed => observed is { IsDeleting: false, Fault: null } && Find(observed) is null))
        {
            if (CheckNamespace(observed) is { } refusal)
                refusals[observed.Key] = refusal;
            // A request for a specific address does not wait for the finalizer, because a claim for any address could take it meanwhile.
            else if (ObjectWriter.HasFinalizer(observed.Object) || !observed.Request.Addresses.IsEmpty)
                requests.Add(observed.RequestWithStatusAddresses);
        }
        foreach (var batch in requests.OrderByDescending(request => request.Addresses.Length).Chunk(IpAllocator.MaxEventsPerCommit))
        {
            var result = await _allocator.AskAsync(new IpAllocator.Command.Reserve([.. batch]), cancellationToken);
            if (result is not AskResult.Replied { Reply: IpAllocator.Reply.Reserved reserved })
                return term.ReportAndRequeue(result);
            foreach (var (key, reason) in reserved.Refused)
                refusals[key] = reason.Message;
        }
        return null;
    }

    /// <summary>Enforces the pool's namespaceSelector, so that one namespace can't exhaust another's pool.</summary>
    private string? CheckNamespace(ObservedClaim observed)
    {
        var ns = observed.Object.Metadata.Namespace!;
        return State.Pools.GetValueOrDefault(observed.Request.Pool) is not { Selection.Namespaces: [_, ..] selector } pool
            || namespaces.LabelsOf(ns) is { } labels && SelectorText.ReadLabels(selector).Matches(labels)
            ? null
            : $"the namespaceSelector of PodIPPool {pool.Name} does not select the namespace {ns}: name another pool";
    }

    private void Publish(ObservedClaim observed, string? refusal)
    {
        var (o, claim) = (observed.Object, Find(observed));
        if (observed.IsDeleting ? claim is null : !ObjectWriter.HasFinalizer(o))
            _writer.SetFinalizer(PodIPClaimObject.Resource, o, isSet: !observed.IsDeleting);
        else if (claim is not null && IsObsolete(claim))
            _writer.Delete(PodIPClaimObject.Resource, o);
        else if (claim is not null)
            SetStatus(observed, claim, ConditionOf(observed, claim));
        else if ((observed.Fault ?? refusal) is { } message)
            SetStatus(observed, null, ReadyCondition.False(observed.Fault is null ? ReadyCondition.Pending : ReadyCondition.Invalid, message));
    }

    private void SetStatus(ObservedClaim observed, IpClaim? claim, ReadyCondition ready)
    {
        var (o, old) = (observed.Object, observed.Object.Status ?? new PodIPClaimStatus());
        // A restored claim that waits for its pool keeps the record of its addresses.
        var addresses = claim is null ? old.Addresses ?? [] : [.. claim.Addresses.Select(address => $"{address}")];
        var (mac, pod, node) = (claim is null ? null : $"{IpClaim.MacOf(observed.Key)}", claim?.Binding?.Pod.Name, claim?.Binding?.Node.Node.Value);
        if ((old.ObservedGeneration, old.Mac, old.Pod, old.Node, ReadyCondition.Find(old.Conditions)) != (o.Metadata.Generation, mac, pod, node, ready)
            || !addresses.SequenceEqual(old.Addresses ?? []))
        {
            _writer.SetStatus(PodIPClaimObject.Resource, o, old.Conditions, ready,
                new JsonObject { ["addresses"] = new JsonArray([.. addresses.Select(text => JsonValue.Create(text))]), ["mac"] = mac, ["pod"] = pod, ["node"] = node });
        }
        else if (claim is not null)
        {
            _inSync.AddOrUpdate(observed, claim);
        }
    }
}
