using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>The pool and claim that were selected for a pod.</summary>
/// <param name="Claim">Set for a Persistent pool.</param>
/// <param name="MayReserve">Whether Fabric creates the claim.</param>
internal sealed record PodSelection(PoolChoice Choice, ClaimRequest? Claim = null, bool MayReserve = false)
{
    /// <summary>The key of the claim that the pod has or waits for.</summary>
    public string? ClaimKey { get; init; } = Claim?.Claim;
}

/// <summary>Finds a pod's PodIPPool and PodIPClaim. Lives on the event loop.</summary>
internal sealed class PoolSelector(
    PoolWatch poolWatch, AllocationFollower cluster, NodeProjection projection, KubernetesLink kubernetes, KnownNamespaces namespaces,
    IKubernetesApi api, TimeProvider time)
{
    /// <summary>How long a restored pod of a StatefulSet waits for its claim or its StatefulSet. Velero restores pods before both.</summary>
    private static readonly TimeSpan s_restoreTimeout = TimeSpan.FromMinutes(5);

    /// <summary>How long a CNI ADD waits for a pool, claim or namespace that was created together with its pod.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3), s_pollInterval = TimeSpan.FromMilliseconds(200);

    public bool HasPools => !poolWatch.Objects.IsEmpty || !projection.State.IpPools.Pools.IsEmpty;

    /// <summary>The pools in effect. Those that are being deleted select no pods.</summary>
    public ImmutableArray<IpPool> Pools =>
        [.. projection.State.IpPools.Pools.Select(pool => poolWatch.Find(pool.Name) is { IsClosed: true } ? PoolChoice.Close(pool) : pool)];

    public PoolSelectorLabels LabelsOf(PodRef pod) =>
        new(pod.Namespace, namespaces.LabelsOf(pod.Namespace), kubernetes.FindPod(pod)?.PolicyInfo?.Labels,
            PoolSelectorLabels.LabelsOf(kubernetes.OwnNode.Current));

    public PoolChoice Choose(PodRef pod, string? requested) => PoolChoice.Of(LabelsOf(pod), requested, Pools, poolWatch.Objects.Values);

    /// <summary>The overflow pools that select a pod, in the order in which to try them.</summary>
    public IEnumerable<IpPool> OverflowPoolsOf(PodRef pod) =>
        PoolChoice.ByPriority(Pools).Where(pool => pool.Selection is { Overflow: true, AutoAssign: true } && LabelsOf(pod).Match(pool.Selection) == true);

    /// <param name="addresses">The static addresses that the pod asks for.</param>
    public async Task<PodSelection> SelectAsync(PodRef pod, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
    {
        var start = time.GetTimestamp();
        while (true)
        {
            var selection = await TrySelectAsync(pod, addresses, cancellationToken);
            if (selection.Choice is not PoolChoice.Undecided || time.GetElapsedTime(start) >= s_timeout)
                return selection;
            await Task.Delay(s_pollInterval, time, cancellationToken);
        }
    }

    private static PodSelection Undecided(string reason) => new(new PoolChoice.Undecided(reason));

    private static PodSelection Refused(string reason) => new(new PoolChoice.Refused(reason));

    private async Task<PodSelection> TrySelectAsync(PodRef pod, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
    {
        if (kubernetes.FindPod(pod) is not { } summary)
            return new PodSelection(Choose(pod, null));
        if (summary.RequestedClaim is { } name && NodeName.Validate(name) is not null)
            return Refused($"the annotation {PodWorkload.ClaimAnnotation} must be the name of a PodIPClaim in the pod's namespace, not '{name}'");
        if (summary is { RestoredPool: { } restored, RequestsPool: false } && !Pools.Any(pool => pool.Name == restored))
        {
            return Undecided($"it was restored from a pod of PodIPPool {restored}, which is not in effect: restore that pool, or remove the pod's "
                + $"annotation {PodWorkload.AssignedPoolAnnotation} to get other addresses");
        }
        var (key, choice) = (summary.ClaimKey, Choose(pod, summary.RequestedPool));
        var (isPersistent, stored) = (choice is PoolChoice.Chosen { Pool.Allocation: PoolAllocation.Persistent }, cluster.State?.Claims.GetValueOrDefault(key));
        // A pod keeps its claim even if another pool would select it now.
        if (!isPersistent && !summary.UsesClaim && stored?.Binding?.Pod != pod)
            return SelectWithoutClaim(choice, summary, addresses);
        var isExpected = isPersistent || summary.RequestedClaim is not null || stored is not null || MayClaim(pod);
        var (claim, waitReason) = await FindClaimAsync(key, pod, isExpected, cancellationToken);
        if (waitReason is not null)
            return Undecided(waitReason) with { ClaimKey = key };
        if (claim is not null)
            return SelectForClaim(pod, new ClaimRequest(key, claim.Pool, addresses, summary.OwnerOfClaim), summary.RequestedPool);
        if (summary.RequestedClaim is not null)
            return Undecided($"there is no PodIPClaim {key}: create it, or correct the annotation {PodWorkload.ClaimAnnotation}");
        // The Pod may have been adopted during the request.
        return kubernetes.FindPod(pod) is { } latest && latest.Controller != summary.Controller
            ? await TrySelectAsync(pod, addresses, cancellationToken)
            : SelectWithoutClaim(Choose(pod, summary.RequestedPool), summary, addresses);
    }

    private PodSelection SelectWithoutClaim(PoolChoice choice, PodSummary pod, ImmutableArray<IpAddress> addresses)
    {
        if (choice is not PoolChoice.Chosen { Pool: var pool })
            return new PodSelection(choice);
        if (poolWatch.Find(pool.Name) is { IsDeleting: true })
            return Refused($"PodIPPool {pool.Name} is being deleted, and takes no new pods: name another pool in the annotation {PodWorkload.PoolAnnotation}");
        if (pool.Allocation != PoolAllocation.Persistent)
            return new PodSelection(choice);
        if (!addresses.IsEmpty && poolWatch.Find(pool.Name)?.Object.Spec?.AllowStaticAddresses != true)
            return Refused($"it may not choose {addresses[0]}: create a PodIPClaim for it, or set spec.allowStaticAddresses of PodIPPool {pool.Name} to true");
        if (pod.IsOrphan && time.GetUtcNow() - pod.CreatedAt < s_restoreTimeout)
        {
            return Undecided($"it has no StatefulSet, as during a restore, and waits {s_restoreTimeout.TotalMinutes:0} minutes for that or for PodIPClaim "
                + $"{pod.ClaimKey}: create one of them, or remove the label {PodWorkload.PodNameLabel} to get a new address");
        }
        return new PodSelection(choice, new ClaimRequest(pod.ClaimKey, pool.Name, addresses, pod.OwnerOfClaim), MayReserve: true);
    }

    private bool MayClaim(PodRef pod) => projection.State.IpPools.Pools.Concat(poolWatch.Objects.Values.Select(o => o.Pool))
        .Any(pool => pool?.Allocation == PoolAllocation.Persistent && LabelsOf(pod).Match(pool.Selection) != false);

    private PodSelection SelectForClaim(PodRef pod, ClaimRequest claim, string? requested)
    {
        if (requested is not null && requested != claim.Pool)
            return Refused(
                $"it asks for PodIPPool {requested}, but PodIPClaim {claim.Claim} is in PodIPPool {claim.Pool}: delete the claim to change the pool");
        // The deletion of a pool does not affect its claims.
        var choice = PoolChoice.Of(LabelsOf(pod), claim.Pool, projection.State.IpPools.Pools, poolWatch.Objects.Values.Where(o => !o.IsDeleting));
        return choice switch
        {
            PoolChoice.Chosen => new PodSelection(choice, claim),
            PoolChoice.Refused refused => Refused($"it has PodIPClaim {claim.Claim}, but {refused.Reason}, or delete the claim")
                with { ClaimKey = claim.Claim },
            _ => new PodSelection(choice) { ClaimKey = claim.Claim },
        };
    }

    /// <param name="isExpected">Whether anything suggests a claim. If not, a pod does not wait for an API server that is down.</param>
    /// <returns>The claim, or what to wait for. Neither if there is no such claim.</returns>
    private async Task<(IpClaim? Claim, string? WaitReason)> FindClaimAsync(string key, PodRef pod, bool isExpected, CancellationToken cancellationToken)
    {
        if (cluster.State is null && isExpected)
            return (null, "the claims have not been read from the cluster store since the agent's start");
        if (Stored() is { } own && own.Binding?.Pod == pod)
            return (own, null);
        if (!isExpected && kubernetes.Fault is not null)
            return (null, null);
        using var timeout = new CancellationTokenSource(isExpected ? s_timeout : PodAnnotationReader.FetchTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var found = await api.GetAsync(PodIPClaimObject.Resource, pod.Namespace, ObservedClaim.ParseKey(key).Name, linked.Token);
            return (Stored(), DescribeWait(ObservedClaim.Of(found), Stored()));
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            // A user's claim outlives its object while pods use it. That must not keep a deleted pool, because there is nothing left to delete.
            return (Stored() is { Owner: null } lost && poolWatch.Find(lost.Pool) is { IsClosed: true } ? null : Stored(), null);
        }
        catch (Exception e) when (e is KubernetesException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            // Wait rather than create the claim: an unread PodIPClaim may request other addresses.
            var reason = (e as KubernetesException)?.Reason ?? "no answer";
            return (Stored(), Stored() is null && isExpected ? $"PodIPClaim {key} can't be read from the Kubernetes API: {reason}" : null);
        }

        IpClaim? Stored() => cluster.State?.Claims.GetValueOrDefault(key);
    }

    /// <returns>Null if the pod need not wait for the leader to act on the object.</returns>
    private static string? DescribeWait(ObservedClaim observed, IpClaim? claim)
    {
        const string CheckLeader = "check the leader and the cluster store with fabric status";
        if (ClaimOwnership.IsStale(observed, claim))
            return null;
        var holder = claim?.Binding is { } old ? $", and waits for pod {old.Pod} (uid {old.Pod.Uid}) on node {old.Node.Node} to be gone" : "";
        if (observed.IsDeleting)
            return $"PodIPClaim {observed.Key} is being deleted{holder}";
        if (claim is not null)
            return observed.Replaces(claim) ? $"PodIPClaim {observed.Key} has other addresses than it asks for{holder}" : null;
        var reason = ReadyCondition.Find(observed.Object.Status?.Conditions) is { IsTrue: false } ready ? ready.Message : CheckLeader;
        return $"PodIPClaim {observed.Key} has no addresses yet: {reason}";
    }
}
