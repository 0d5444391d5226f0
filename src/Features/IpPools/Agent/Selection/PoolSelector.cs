using System.Collections.Immutable;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>The pool and claim that were selected for a pod.</summary>
/// <param name="Claim">Set for a Persistent pool.</param>
/// <param name="MayReserve">Whether Fabric creates the claim.</param>
internal sealed record PodSelection(PoolChoice Choice, ClaimRequest? Claim = null, bool MayReserve = false);

/// <summary>Finds a pod's PodIPPool and PodIPClaim. Lives on the event loop.</summary>
internal sealed class PoolSelector(
    PoolWatch poolWatch, AllocationFollower cluster, NodeProjection projection, KubernetesLink kubernetes, KnownNamespaces namespaces,
    IKubernetesApi api, TimeProvider time)
{
    public const string PoolAnnotation = "fabric.cni.dev/ip-pool", ClaimAnnotation = "fabric.cni.dev/ip-claim";

    /// <summary>How long a CNI ADD waits for a pool, claim or namespace that was created together with its pod.</summary>
    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3), s_pollInterval = TimeSpan.FromMilliseconds(200);

    public bool HasPools => !poolWatch.Objects.IsEmpty || !projection.State.IpPools.Pools.IsEmpty;

    public static bool RequestsPool(PodSummary? pod) => (pod?.Annotation(PoolAnnotation) ?? pod?.Annotation(ClaimAnnotation)) is not null;

    public PoolSelectorLabels LabelsOf(PodRef pod) =>
        new(pod.Namespace, namespaces.LabelsOf(pod.Namespace), kubernetes.FindPod(pod)?.PolicyInfo?.Labels,
            PoolSelectorLabels.LabelsOf(kubernetes.OwnNode.Current));

    public PoolChoice Choose(PodRef pod, string? requested) =>
        PoolChoice.Of(LabelsOf(pod), requested, projection.State.IpPools.Pools, poolWatch.Objects.Values);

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

    /// <summary>The claim's owner: the pod's StatefulSet (also OpenKruise's), or else the pod, since other workloads have no stable pod names.</summary>
    public static ClaimOwner OwnerOf(PodSummary pod) => pod.Controller is { Kind: "StatefulSet" } set
        ? new ClaimOwner(set.ApiVersion, set.Kind, set.Name, set.Uid)
        : new ClaimOwner("v1", "Pod", pod.Name, pod.Uid);

    private static PodSelection Undecided(string reason) => new(new PoolChoice.Undecided(reason));

    private static PodSelection Refused(string reason) => new(new PoolChoice.Refused(reason));

    private async Task<PodSelection> TrySelectAsync(PodRef pod, ImmutableArray<IpAddress> addresses, CancellationToken cancellationToken)
    {
        if (kubernetes.FindPod(pod) is not { } summary)
            return new PodSelection(Choose(pod, null));
        var (requested, claimName, owner) = (summary.Annotation(PoolAnnotation), summary.Annotation(ClaimAnnotation), OwnerOf(summary));
        if (claimName is not null && NodeName.Validate(claimName) is not null)
            return Refused($"the annotation {ClaimAnnotation} must be the name of a PodIPClaim in the pod's namespace, not '{claimName}'");
        var (key, choice) = ($"{pod.Namespace}/{claimName ?? pod.Name}", Choose(pod, requested));
        var isPersistent = choice is PoolChoice.Chosen { Pool.Allocation: PoolAllocation.Persistent };
        // A StatefulSet's pod keeps its claim even if another pool would select it now.
        var mayHaveClaim = owner.Kind != "Pod" && (cluster.State?.Claims.ContainsKey(key) == true || MayClaim(pod));
        if (claimName is null && !isPersistent && !mayHaveClaim)
            return new PodSelection(choice);
        var (claim, waitReason) = await FindClaimAsync(key, pod, cancellationToken);
        if (waitReason is not null)
            return Undecided(waitReason);
        if (claim is not null)
            return SelectForClaim(pod, new ClaimRequest(key, claim.Pool, addresses), requested);
        if (claimName is not null)
            return Undecided($"there is no PodIPClaim {key}: create it, or correct the annotation {ClaimAnnotation}");
        return isPersistent
            ? new PodSelection(choice, new ClaimRequest(key, ((PoolChoice.Chosen)choice).Pool.Name, addresses, owner), MayReserve: true)
            : new PodSelection(choice);
    }

    private bool MayClaim(PodRef pod) => projection.State.IpPools.Pools.Concat(poolWatch.Objects.Values.Select(o => o.Pool))
        .Any(pool => pool?.Allocation == PoolAllocation.Persistent && LabelsOf(pod).Match(pool.Selection) != false);

    private PodSelection SelectForClaim(PodRef pod, ClaimRequest claim, string? requested)
    {
        if (requested is not null && requested != claim.Pool)
            return Refused(
                $"it asks for PodIPPool {requested}, but PodIPClaim {claim.Claim} is in PodIPPool {claim.Pool}: delete the claim to change the pool");
        var choice = Choose(pod, claim.Pool);
        return choice is PoolChoice.Refused refused
            ? Refused($"it has PodIPClaim {claim.Claim}, but {refused.Reason}, or delete the claim")
            : new PodSelection(choice, claim);
    }

    /// <returns>The claim, or what to wait for. Neither if there is no such claim.</returns>
    private async Task<(IpClaim? Claim, string? WaitReason)> FindClaimAsync(string key, PodRef pod, CancellationToken cancellationToken)
    {
        if (cluster.State is not { } state)
            return (null, "the claims have not been read from the cluster store since the agent's start");
        var claim = state.Claims.GetValueOrDefault(key);
        if (claim?.Binding?.Pod == pod)
            return (claim, null);
        using var timeout = new CancellationTokenSource(s_timeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var found = await api.GetAsync(PodIPClaimObject.Resource, pod.Namespace, ObservedClaim.ParseKey(key).Name, linked.Token);
            if (found.Metadata.DeletionTimestamp is not null)
                return (null, $"PodIPClaim {key} is being deleted{(claim?.Binding is { } old ? $", and waits for pod {old.Pod} on node {old.Node.Node}" : "")}");
            var reason = ReadyCondition.Find(found.Status?.Conditions) is { IsTrue: false } ready ? $": {ready.Message}" : "";
            return (claim, claim is null ? $"PodIPClaim {key} has no addresses yet{reason}" : null);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return (claim, null);
        }
        catch (Exception e) when (e is KubernetesException || e is OperationCanceledException && !cancellationToken.IsCancellationRequested)
        {
            // Wait rather than create the claim: an unread PodIPClaim may request other addresses.
            return (claim, claim is null ? $"PodIPClaim {key} can't be read from the Kubernetes API: {(e as KubernetesException)?.Reason ?? "no answer"}" : null);
        }
    }
}
