using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Cni;

namespace Fabric.IpPools.Agent;

/// <summary>Gives a pod's first interface the addresses of its pool, or refuses the ADD. Lives on the event loop.</summary>
internal sealed class PoolAddressSource(
    PoolSelector selector, PoolWatch poolWatch, MissedPoolReporter missedPools, WaitingPodReporter waitingPods, PoolBlockManager blockManager,
    ClaimBinder claims, LocalBlocks blocks, NodeProjection projection, KubernetesLink kubernetes, TimeProvider time)
    : IPodAddressSource
{
    public const string AddressPending = "FabricAddressPending";

    private static readonly TimeSpan s_firstListTimeout = TimeSpan.FromSeconds(1);

    public async ValueTask<(AddressGrant? Grant, CniError? Error)> GrantAsync(
        CniRequest request, PortEvent.AttachmentRequested desired, CancellationToken cancellationToken)
    {
        if (desired.Pod is not { } pod || desired.Attachment.IfName.Value != PodAnnotations.PrimaryInterface)
            return default;
        var summary = kubernetes.FindPod(pod);
        if (desired.Virtual is { } network)
            return (null, summary is { RequestsPool: true }
                ? Refuse(request, $"it requests both a PodIPPool and the virtual network {network.Network}: remove one annotation") : null);
        if (summary is not null && poolWatch.IsStarting)
            await poolWatch.Changed.UntilAsync(() => !poolWatch.IsStarting, s_firstListTimeout, time, cancellationToken);
        // A claim may be created before its pool, and a pod may be restored before it.
        if (!selector.HasPools && summary is not ({ RequestsPool: true } or { UsesClaim: true } or { RestoredPool: not null }))
            return default;
        // A repeated ADD gets the same result, even if the pools have changed.
        if (projection.State.Ports.GetValueOrDefault(desired.Attachment)?.Request is { } first)
            return (new AddressGrant(first.Pools, first.RequestedAddresses, first.Mac), null);
        var selection = await selector.SelectAsync(pod, desired.RequestedAddresses, cancellationToken);
        var (grant, error) = await GrantAsync(selection, request, desired, cancellationToken);
        if (error is null)
            waitingPods.OnGranted(pod);
        else if (selection.ClaimKey is { } key)
            waitingPods.OnRefused(pod, key);
        return (grant, error);
    }

    public void OnAddCompleted(AttachmentId attachment)
    {
        claims.OnAddCompleted(attachment);
        missedPools.Wake();
    }

    private async Task<(AddressGrant? Grant, CniError? Error)> GrantAsync(
        PodSelection selection, CniRequest request, PortEvent.AttachmentRequested desired, CancellationToken cancellationToken)
    {
        if (RefusalOf(selection, desired) is { } reason)
            return (null, Refuse(request, reason));
        var (grant, failure) = selection switch
        {
            { Choice: PoolChoice.Undecided undecided } => (null, new AskResult.Unavailable(undecided.Reason)),
            { Claim: { } claim } => await claims.GrantAsync(claim, selection.MayReserve, desired, cancellationToken),
            { Choice: PoolChoice.Chosen chosen } => await blockManager.GrantAsync(chosen.Pool, desired, cancellationToken),
            _ => await OverflowAsync(desired, cancellationToken),
        };
        return failure is null ? (grant, null) : (null, Fail(request, failure));
    }

    private static string? RefusalOf(PodSelection selection, PortEvent.AttachmentRequested attach) => selection.Choice switch
    {
        PoolChoice.Refused refused => refused.Reason,
        PoolChoice.Chosen { Pool: var pool } when attach.IpamPlugin is { } plugin =>
            $"PodIPPool {pool.Name} selects it, but the IPAM plugin {plugin} assigns the addresses: remove ipam from the CNI configuration",
        PoolChoice.Chosen { Pool: var pool } when selection.Claim is null && !attach.RequestedAddresses.IsEmpty =>
            $"it asks for {attach.RequestedAddresses[0]}, but PodIPPool {pool.Name} selects it: a fixed address needs a pool with spec.allocation Persistent",
        _ => null,
    };

    private static CniError Refuse(CniRequest request, string reason, CniErrorCode code = CniErrorCode.InvalidConfiguration) =>
        CniErrors.Create(code, $"pod {request.Args.Pod} gets no address: {reason}", request.Correlation);

    private CniError Fail(CniRequest request, AskResult failure)
    {
        var reason = StoreRequest.FailureOf(failure)!;
        switch ((failure as AskResult.Rejected)?.Reason.Code)
        {
            case RejectionCode.BlocksExhausted or RejectionCode.PoolExhausted:
                return Refuse(request, reason, CniErrorCode.PoolExhausted);
            case RejectionCode.AddressInUse or RejectionCode.AddressOutOfRange or RejectionCode.AddressReserved or RejectionCode.AddressMismatch:
                return Refuse(request, reason, CniErrorCode.AddressUnavailable);
            default:
                // Report it now: otherwise a "try again later" error becomes an Event only after half a minute.
                kubernetes.Report(request.Args.Pod!, AddressPending, reason);
                return CniErrors.TryAgainLater($"pod {request.Args.Pod} waits for its address: {reason}", request.Correlation);
        }
    }

    /// <summary>Replaces each of the node's own pools that is full with the first overflow pool that has a free address.</summary>
    private async Task<(AddressGrant? Grant, AskResult? Failure)> OverflowAsync(PortEvent.AttachmentRequested attach, CancellationToken cancellationToken)
    {
        var candidates = selector.OverflowPoolsOf(attach.Pod!).ToList();
        var pools = attach.Pools;
        foreach (var nodePool in candidates.Count == 0 ? [] : attach.Pools)
        {
            if (blocks.TryReserve(nodePool, attach.Attachment) || attach.RequestedAddresses.Any(address => Port.IsPoolOf(nodePool, address)))
                continue;
            var (isV6, failure) = (Port.IsPoolOf(nodePool, IpAddress.V6(0)), (AskResult?)null);
            foreach (var pool in candidates.Where(pool => pool.Families().Contains(isV6)))
            {
                failure = await blockManager.ReserveAsync(pool, [isV6], attach, cancellationToken);
                if (failure is null)
                {
                    pools = pools.Replace(nodePool, LocalPools.IdOf(pool.Name, isV6));
                    break;
                }
            }
            if (failure is not null)
                return (null, failure);
        }
        return (new AddressGrant(pools, attach.RequestedAddresses), null);
    }
}
