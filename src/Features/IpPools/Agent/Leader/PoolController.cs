using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Applies the PodIPPool objects, and releases the address blocks and PodIPClaims of removed nodes. Runs on the leader.</summary>
internal sealed class PoolController(LeaderTerm term, PoolWatch poolWatch, IKubernetesApi api, WorkQueues queues, ILogger<PoolController> log)
{
    private static readonly TimeSpan s_contactedLifetime = TimeSpan.FromSeconds(10);

    private readonly ClusterEntity<Allocations> _allocator = term.Entities.Get(IpAllocator.Stream);
    private readonly QuarantineTimer<Cidr, BlockRelease> _quarantine = new(term.Time);
    private readonly DeletionCheck<PodIPPoolObject> _deletions = new(api, PodIPPoolObject.Resource, ProtectionFinalizer.Name, queues, log);
    private readonly ObjectWriter _writer = new(api, queues, "pool-objects", "a PodIPPool can't be updated; retrying", log);
    private (ImmutableArray<UsedRange> Hosts, long ReadAt)? _contacted;

    /// <summary>Returns the claims that wait for a pool; null while they are unknown.</summary>
    public delegate ImmutableArray<ClaimRequest>? WaitingClaims(IpPool pool);

    private Allocations State => _allocator.State;

    public Task WatchAsync(CancellationToken cancellationToken) => TaskGroup.RunAsync(token =>
    [
        poolWatch.Changed.ForwardAsync(term.Changed, token), _writer.RunAsync(token),
        poolWatch.CheckDeletionsAsync(_deletions, token), _deletions.Changed.ForwardAsync(term.Changed, token),
    ], cancellationToken);

    /// <param name="self">The owner of the pools' ranges.</param>
    public async Task<TimeSpan?> ReconcileAsync(IRangeOwner self, WaitingClaims waitingFor, CancellationToken cancellationToken)
    {
        if (State.Pools.IsEmpty && poolWatch.Objects.IsEmpty)
            return null;
        var next = await FreeNodesAsync(cancellationToken) ?? await EndQuarantinesAsync(cancellationToken);
        if (!poolWatch.IsCurrent)
            return next;
        return LeaderTerm.MinDelay(next, await RemovePoolsAsync(cancellationToken) ?? await SetPoolsAsync(self, waitingFor, cancellationToken));
    }

    /// <summary>Releases the allocations of removed nodes, unbinds the claims of out-of-service nodes, and hands over those of reinstalled ones.</summary>
    /// <remarks>A node that is merely unreachable keeps its blocks and claims, because its pods may still run.</remarks>
    private async Task<TimeSpan?> FreeNodesAsync(CancellationToken cancellationToken)
    {
        var bound = State.Claims.Values.Select(claim => claim.Binding?.Node).OfType<NodeRef>().Distinct().ToList();
        var commands = new List<IpAllocator.Command>();
        foreach (var node in bound.Union(State.Blocks.Values.Select(owner => owner.Node)))
        {
            if (term.Members.Former.GetValueOrDefault(node.Uid) is { FreesCidrs: true } removed)
                commands.Add(new IpAllocator.Command.FreeNode(node, IsRemoved: true, removed.Reason));
            else if (term.Nodes?.Snapshot()?.GetValueOrDefault(node.Node)?.IsOutOfService == true && bound.Contains(node))
                commands.Add(new IpAllocator.Command.FreeNode(node, IsRemoved: false, $"the node has the taint {NodeObject.OutOfServiceTaint}"));
            else if (SuccessorOf(node) is { } successor && bound.Contains(node))
                commands.Add(new IpAllocator.Command.InheritBindings(node, successor));
        }
        foreach (var command in commands)
        {
            if (await AskAsync(command, cancellationToken) is { } retry)
                return retry;
        }
        // The size of a commit is limited, so the commands may have to be repeated.
        return commands.Count > 0 ? LeaderTerm.RetryAfter : null;
    }

    /// <summary>The installation that has taken a node's name. Kubernetes has given its kubelet the node's pods too.</summary>
    private NodeRef? SuccessorOf(NodeRef node) => term.Members.Former.ContainsKey(node.Uid) ? term.Members.Members.GetValueOrDefault(node.Node)?.Ref : null;

    private async Task<TimeSpan?> EndQuarantinesAsync(CancellationToken cancellationToken)
    {
        var (expired, next) = _quarantine.Update(State.Quarantined, term.Settings.Quarantine);
        return expired.IsEmpty ? next : await AskAsync(new IpAllocator.Command.EndQuarantine(expired), cancellationToken) ?? LeaderTerm.RetryAfter;
    }

    private async Task<TimeSpan?> RemovePoolsAsync(CancellationToken cancellationToken)
    {
        foreach (var pool in State.Pools.Values.Where(pool => poolWatch.Find(pool.Name) is not { } observed || _deletions.IsDeleted(observed.Object)))
        {
            var use = PoolRules.DescribeUse(State, pool);
            if (use is null && await AskAsync(new IpAllocator.Command.RemovePool(pool.Name), cancellationToken) is { } retry)
                return retry;
            // The object can be missing after a restore of etcd.
            if (use is not null && poolWatch.Find(pool.Name) is null)
                term.ReportFault($"{pool} is missing from the Kubernetes API, but stays in effect while it is in use: apply its manifest again");
        }
        return null;
    }

    private async Task<TimeSpan?> SetPoolsAsync(IRangeOwner self, WaitingClaims waitingFor, CancellationToken cancellationToken)
    {
        if (await UsedRanges.ReadAsync(term, self, cancellationToken) is not { } used)
            return LeaderTerm.RetryAfter;
        used.AddRange(UsedRanges.EssentialAddresses(term.Settings.Dependencies));
        // A pool must not overlap the nodes' own subnets, or the nodes would no longer reach the hosts there.
        used.AddRange(term.Interfaces.Subnets.Select(subnet => UsedRange.Of(subnet, "a subnet of the nodes")));
        var refusals = new List<(ObservedPool Object, ReadyCondition? Refusal)>();
        // Of two new pools that overlap, the older one wins.
        var objects = poolWatch.Objects.Values.Where(o => !_deletions.IsUncertain(o.Object)).OrderBy(o => o.Object.Metadata.CreationTimestamp).ToList();
        foreach (var observed in objects)
        {
            var refusal = Validate(observed);
            var canApply = observed.IsDeleting ? State.Pools.ContainsKey(observed.Name) : ProtectionFinalizer.IsSetOn(observed.Object);
            if (refusal is null && canApply && observed.Pool != State.Pools.GetValueOrDefault(observed.Name))
            {
                if (waitingFor(observed.Pool!) is not { } claims)
                    return LeaderTerm.RetryAfter;
                var result = await SetAsync(observed, await WithContactedAsync(observed, used, cancellationToken), claims, cancellationToken);
                if (result is AskResult.Unavailable)
                    return term.ReportAndRequeue(result);
                refusal = result is AskResult.Rejected rejected ? ReadyCondition.FromPoolRejection(rejected.Reason) : null;
            }

            refusals.Add((observed, refusal));
        }
        var publisher = new PoolPublisher(_writer, State, PoolRules.FindConflicts(State, used), term.Counters, term.Time);
        refusals.ForEach(entry => publisher.Publish(entry.Object, entry.Refusal));
        _writer.Prune();
        // A connection that made a subnet overlap ends without any notification.
        return refusals.Exists(entry => entry.Refusal?.Reason == ReadyCondition.Overlaps) ? LeaderTerm.SlowRetryAfter : null;
    }

    /// <summary>Adds the hosts that this node is in contact with, if a pool has a new subnet that nothing else speaks against.</summary>
    private async Task<List<UsedRange>> WithContactedAsync(ObservedPool observed, List<UsedRange> used, CancellationToken cancellationToken)
    {
        var pool = observed.Pool!;
        var hasNewSubnet = pool.Subnets.Except(State.Pools.GetValueOrDefault(pool.Name)?.Subnets ?? []).Any();
        if (!hasNewSubnet || term.Settings.Dependencies is not { } dependencies || PoolRules.Set(State, pool, used) is not Decision.Accepted)
            return used;
        // A spec that was refused comes up again in every pass.
        if (observed.Ready is null || _contacted is not { } cached || term.Time.GetElapsedTime(cached.ReadAt) >= s_contactedLifetime)
            _contacted = cached = (await dependencies.ReadContactedAsync(cancellationToken), term.Time.GetTimestamp());
        return [.. used, .. cached.Hosts];
    }

    private ReadyCondition? Validate(ObservedPool observed)
    {
        if (observed.Pool is not { } pool)
            return ReadyCondition.False(ReadyCondition.Invalid, observed.Fault!);
        var families = term.Entities.PodCidr.State.ClusterCidrs.Concat(term.Settings.ClusterCidrs).Select(range => range.Cidr.IsV6);
        if (pool.Subnets.FirstOrDefault(subnet => !families.Contains(subnet.Cidr.IsV6)) is { Cidr: var cidr })
            return ReadyCondition.False(ReadyCondition.Invalid, $"the cluster has no {cidr.Network.Family} pod network: remove {cidr}");
        return null;
    }

    private Task<AskResult> SetAsync(ObservedPool observed, List<UsedRange> used, ImmutableArray<ClaimRequest> claims, CancellationToken cancellationToken)
    {
        var meta = observed.Object.Metadata;
        return _allocator.AskAsync(new IpAllocator.Command.SetPool(observed.Pool!, used, claims), cancellationToken,
            new ObjectRef(PodIPPoolObject.Resource.Kind, "", observed.Name, meta.Uid!, meta.ResourceVersion!));
    }

    private async Task<TimeSpan?> AskAsync(IpAllocator.Command command, CancellationToken cancellationToken) =>
        term.RetryIfFailed(await _allocator.AskAsync(command, cancellationToken));
}
