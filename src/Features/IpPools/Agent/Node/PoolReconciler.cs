using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Reconciles this node's blocks (CIDRs taken from PodIPPools) and PodIPClaims with the needs of its pods. Lives on the event loop.</summary>
internal sealed class PoolReconciler(
    LocalPools local, PoolBlockManager blockManager, ClaimBinder claims, AllocationFollower cluster, RouteRecorder routes, PoolWatch poolWatch,
    LocalBlocks blocks, NodeProjection projection, MembershipStatus membership, NodeParameters node, KubernetesLink kubernetes, WorkQueues queues,
    ILogger<PoolReconciler> log) : IAgentPart
{
    public const string AddressLost = "FabricAddressLost";

    /// <summary>The delay of a pass that no pod waits for. It keeps the pass out of the way of a burst of ADDs.</summary>
    private static readonly TimeSpan s_delay = TimeSpan.FromSeconds(2);

    private readonly WorkQueue _queue = queues.Create(new("ip-pool-blocks")
    {
        Problem = "this node's blocks and claims of PodIPPools can't be updated; retrying", MinBackoff = s_delay, MaxBackoff = 4 * s_delay,
    }, log);

    private int _portCount;

    /// <summary>Why the last pass failed; null if it did not.</summary>
    public string? Fault => _queue.Failure?.Message;

    private bool IsIdle => projection.State.IpPools.Pools.IsEmpty && !local.All.Any();

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        await routes.Changed.UntilAsync(() => routes.HasSynced && !IsIdle, cancellationToken);
        projection.Changed += OnStateChanged;
        claims.AddCompleted += RequestLater;
        try
        {
            await TaskGroup.RunAsync(token =>
            [
                routes.Changed.SubscribeAsync(_queue.Add, token), kubernetes.Pods.CacheChanged.SubscribeAsync(_queue.Add, token),
                poolWatch.Changed.SubscribeAsync(RequestLater, token), kubernetes.OwnNode.Changed.SubscribeAsync(RequestLater, token),
                _queue.RunAsync(ReconcileAsync, token),
            ], cancellationToken);
        }
        finally
        {
            projection.Changed -= OnStateChanged;
            claims.AddCompleted -= RequestLater;
        }
    }

    /// <summary>Unbinds the claims of the pods that a node's shutdown has stopped. Their successors would otherwise wait for the node's return.</summary>
    public async Task PrepareStopAsync(CancellationToken cancellationToken)
    {
        if (membership.RemovalReason is null && await claims.ReconcileAsync(BoundClaims(), isStopping: true, cancellationToken) is { } failure)
            log.LogWarning("claims of stopped pods stay bound until this agent starts again: {Reason}", StoreRequest.FailureOf(failure));
    }

    private List<RoutedPrefix> LocalRoutes() => [.. projection.State.LocalPrefixes.Select(prefix => projection.State.Prefixes.All[prefix])];

    private List<string> BoundClaims() => [.. LocalRoutes().Select(route => route.Claim).OfType<string>().Distinct()];

    // A DEL may free a claim for which another node waits.
    private void OnStateChanged()
    {
        if (projection.State.Ports.Count < _portCount)
            _queue.Add();
        else
            RequestLater();
        _portCount = projection.State.Ports.Count;
    }

    private void RequestLater() => _queue.AddAfter(s_delay);

    private async ValueTask<WorkResult> ReconcileAsync(CancellationToken cancellationToken)
    {
        // The leader would release any block or claim that a removed node allocated.
        if (membership.RemovalReason is not null)
            return WorkResult.Done;
        string? fault = null;
        foreach (var step in Steps(cancellationToken))
        {
            var failure = await step;
            fault ??= StoreRequest.FailureOf(failure);
        }
        // No signal says when an empty block has been unused for long enough to be returned.
        var hasEmptyBlock = local.All.Any(entry => entry.Block.Claim is null && local.PortsInBlock(entry.Pool, entry.Block.Cidr).Count == 0);
        return fault is null && hasEmptyBlock ? WorkResult.RequeueAfter(s_delay) : WorkResult.FailedIf(fault);
    }

    /// <summary>Starts each step when the previous one was awaited.</summary>
    private IEnumerable<Task<AskResult?>> Steps(CancellationToken cancellationToken)
    {
        foreach (var (pool, block) in local.All.Where(entry => !local.Owns(entry.Pool, entry.Block)))
            yield return local.RunExclusiveAsync(block.Claim ?? pool, token => RecoverAsync(pool, block, token), cancellationToken);
        var state = projection.State;
        var owned = LocalRoutes();
        yield return claims.ReconcileAsync(BoundClaims(), isStopping: false, cancellationToken);
        foreach (var pool in state.IpPools.Pools.Where(pool => pool.Allocation == PoolAllocation.Blocks))
        {
            foreach (var isV6 in pool.Families().Where(isV6 => !local.BlocksOf(pool.Name, isV6).IsEmpty || ExpectsPods(pool, isV6)))
                yield return blockManager.ResizeAsync(pool, isV6, ExpectsPods(pool, isV6), cancellationToken);
        }
        foreach (var unused in owned.Where(route => route.Claim is null).ExceptBy(local.All.Select(entry => entry.Block.Cidr), route => route.Prefix))
            yield return blockManager.ReleaseBlockAsync(unused.Pool, unused.Prefix, cancellationToken);
    }

    private bool ExpectsPods(IpPool pool, bool isV6)
    {
        if (poolWatch.Find(pool.Name) is not { IsDeleting: false } || membership.IsDrained)
            return false;
        return !blocks.StateOf(LocalPools.IdOf(pool.Name, isV6)).Allocator.Allocations.IsEmpty
            || pool.Selection is { Overflow: true, AutoAssign: true }
            && PoolSelectorLabels.Matches(pool.Selection.Nodes, PoolSelectorLabels.LabelsOf(kubernetes.OwnNode.Current)) == true
            && blocks.StateOf(AddressPool.Id(node.Network, isV6)) is { Cidr: not null } nodePool && nodePool.CountFree() < PoolBlockManager.MinSpare;
    }

    /// <summary>Takes back a block that the cluster no longer assigns to this node. If it has another owner, its pods here are cut off.</summary>
    private async Task<AskResult?> RecoverAsync(string pool, PoolBlock block, CancellationToken cancellationToken)
    {
        if (local.Owns(pool, block) || !local.BlocksOf(pool, block.Cidr.IsV6).Contains(block))
            return null;
        var reason = "the cluster no longer assigns it to this node";
        if (local.PortsInBlock(pool, block.Cidr).Find(port => port is { IsDesired: true, IsOrphaned: false }) is { Request.Pod: { } pod })
        {
            var failure = await ReclaimAsync(pool, block, pod, cancellationToken);
            if (failure is not AskResult.Rejected { Reason: { Code: not (RejectionCode.UnknownNetwork or RejectionCode.PoolExhausted) } rejection })
                return failure;
            reason = rejection.Message;
        }
        var ports = local.PortsInBlock(pool, block.Cidr);
        foreach (var affectedPod in ports.Where(port => !port.IsOrphaned).Select(port => port.Request!.Pod).OfType<PodRef>())
            kubernetes.Report(affectedPod, AddressLost, $"this pod has lost its address and its interface, because {reason}: delete the pod");
        return await local.DetachAsync(ports, reason) ?? await blocks.RemoveAsync(LocalPools.IdOf(pool, block.Cidr.IsV6), block.Cidr, reason);
    }

    private async Task<AskResult?> ReclaimAsync(string pool, PoolBlock block, PodRef pod, CancellationToken cancellationToken)
    {
        if (block.Claim is not { } claim)
            return await local.AskForBlocksAsync(pool, new IpAllocator.Command.ReclaimBlock(pool, cluster.Self, block.Cidr), pod, cancellationToken);
        if (claims.IsOutOfService)
            return new AskResult.Rejected(new Rejection(RejectionCode.AddressInUse, $"its node has the taint {NodeObject.OutOfServiceTaint}"));
        // A claim that was released meanwhile must be recreated, and its owner is derived from the Pod object.
        if (kubernetes.Pods.All is null && !cluster.State!.Claims.ContainsKey(claim))
            return new AskResult.Unavailable($"pod {pod} has not been read from the Kubernetes API yet");
        var owner = kubernetes.FindPod(pod)?.OwnerOfClaim;
        var request = new ClaimRequest(claim, pool, [.. local.All.Where(entry => entry.Block.Claim == claim).Select(entry => entry.Block.Cidr.Network)], owner);
        return await local.AskForBlocksAsync(pool, new IpAllocator.Command.Bind(request, cluster.Self, pod, MayReserve: true), pod, cancellationToken);
    }
}
