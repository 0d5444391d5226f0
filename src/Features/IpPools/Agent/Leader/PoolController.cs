using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.IpPools.Agent;

/// <summary>Applies the PodIPPool objects, and releases the address blocks and PodIPClaims of removed nodes. Runs on the leader.</summary>
internal sealed class PoolController(LeaderTerm term, PoolWatch poolWatch, IKubernetesApi api, ILogger<PoolController> log) : ISingletonController, IRangeOwner
{
    private readonly ClusterEntity<Allocations> _allocator = term.Entities.Get(IpAllocator.Stream);
    private readonly QuarantineTimer<Cidr, BlockRelease> _quarantine = new(term.Time);
    private readonly ObjectWriter _writer = new(api, term.Time, log);

    public ClusterEntity Entity => _allocator;

    public IEnumerable<UsedRange> Ranges => PoolRules.RangesOf(State.Pools.Values);

    private Allocations State => _allocator.State;

    public Task WatchAsync(CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [poolWatch.Changed.ForwardAsync(term.Changed, token), _writer.RunAsync(token)], cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        if (State.Pools.IsEmpty && poolWatch.Objects.IsEmpty)
            return null;
        var next = await FreeNodesAsync(cancellationToken) ?? await EndQuarantinesAsync(cancellationToken);
        return poolWatch.IsCurrent ? LeaderTerm.MinDelay(next, await RemovePoolsAsync(cancellationToken) ?? await SetPoolsAsync(cancellationToken)) : next;
    }

    /// <summary>Releases the allocations of removed nodes, and unbinds the claims of out-of-service nodes.</summary>
    /// <remarks>A node that is merely unreachable keeps its blocks and claims, because its pods may still run.</remarks>
    private async Task<TimeSpan?> FreeNodesAsync(CancellationToken cancellationToken)
    {
        var bound = State.Claims.Values.Select(claim => claim.Binding?.Node).OfType<NodeRef>().Distinct().ToList();
        var commands = new List<IpAllocator.Command.FreeNode>();
        foreach (var node in bound.Union(State.Blocks.Values.Select(owner => owner.Node)))
        {
            if (term.Members.Former.GetValueOrDefault(node.Uid) is { FreesCidrs: true } removed)
                commands.Add(new(node, IsRemoved: true, removed.Reason));
            else if (term.Nodes?.Snapshot()?.GetValueOrDefault(node.Node)?.IsOutOfService == true && bound.Contains(node))
                commands.Add(new(node, IsRemoved: false, $"the node has the taint {NodeObject.OutOfServiceTaint}"));
        }
        foreach (var command in commands)
        {
            if (await AskAsync(command, cancellationToken) is { } retry)
                return retry;
        }
        // The size of a commit is limited, so the commands may have to be repeated.
        return commands.Count > 0 ? LeaderTerm.RetryAfter : null;
    }

    private async Task<TimeSpan?> EndQuarantinesAsync(CancellationToken cancellationToken)
    {
        var (expired, next) = _quarantine.Update(State.Quarantined, term.Settings.Quarantine);
        return expired.IsEmpty ? next : await AskAsync(new IpAllocator.Command.EndQuarantine(expired), cancellationToken) ?? LeaderTerm.RetryAfter;
    }

    private async Task<TimeSpan?> RemovePoolsAsync(CancellationToken cancellationToken)
    {
        foreach (var pool in State.Pools.Values.Where(pool => poolWatch.Find(pool.Name) is not { IsDeleting: false }))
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

    private async Task<TimeSpan?> SetPoolsAsync(CancellationToken cancellationToken)
    {
        var refusals = new List<(ObservedPool Object, ReadyCondition? Refusal)>();
        // Of two new pools that overlap, the older one wins.
        foreach (var observed in poolWatch.Objects.Values.OrderBy(pool => pool.Object.Metadata.CreationTimestamp))
        {
            var refusal = Validate(observed);
            var canApply = observed.IsDeleting ? State.Pools.ContainsKey(observed.Name) : ObjectWriter.HasFinalizer(observed.Object);
            if (refusal is null && canApply && observed.Pool != State.Pools.GetValueOrDefault(observed.Name))
            {
                var result = await SetAsync(observed, cancellationToken);
                if (result is AskResult.Unavailable)
                    return term.ReportAndRequeue(result);
                refusal = result is AskResult.Rejected rejected ? ReadyCondition.FromPoolRejection(rejected.Reason) : null;
            }
            else if (refusal?.Reason == ReadyCondition.UpgradePending)
            {
                // Finalizing an upgrade can't be undone. So ask the operator for it only if the pool would be accepted afterwards.
                if (await ReadUsedRangesAsync(cancellationToken) is not { } used)
                    return term.ReportAndRequeue(RangesUnknown(observed));
                if (PoolRules.Set(State, observed.Pool!, used) is Decision.Rejected rejected)
                    refusal = ReadyCondition.FromPoolRejection(rejected.Reason);
            }
            refusals.Add((observed, refusal));
        }
        var usage = PoolUsage.CreateLookup(State);
        refusals.ForEach(entry => Publish(entry.Object, entry.Refusal, usage));
        _writer.Commit();
        if (!refusals.Exists(entry => entry.Refusal?.Reason == ReadyCondition.UpgradePending))
            return null;
        // A pool waits for the newest event format. On a newly installed cluster, this makes the leader enable it without the usual delay.
        term.NeedsNewestFormat = true;
        return LeaderTerm.RetryAfter;
    }

    private ReadyCondition? Validate(ObservedPool observed)
    {
        if (observed.Pool is not { } pool)
            return ReadyCondition.False(ReadyCondition.Invalid, observed.Fault!);
        var families = term.Entities.PodCidr.State.ClusterCidrs.Concat(term.Settings.ClusterCidrs).Select(range => range.Cidr.IsV6);
        if (pool.Subnets.FirstOrDefault(subnet => !families.Contains(subnet.Cidr.IsV6)) is { Cidr: var cidr })
            return ReadyCondition.False(ReadyCondition.Invalid, $"the cluster has no {cidr.Network.Family} pod network: remove {cidr}");
        return term.Members.EventLevel >= IpPoolsFeature.Level ? null
            : ReadyCondition.False(ReadyCondition.UpgradePending, "pools need the cluster's upgrade to be final: run kubectl fabric upgrade finalize");
    }

    private async Task<AskResult> SetAsync(ObservedPool observed, CancellationToken cancellationToken)
    {
        if (await ReadUsedRangesAsync(cancellationToken) is not { } used)
            return RangesUnknown(observed);
        var meta = observed.Object.Metadata;
        return await _allocator.AskAsync(new IpAllocator.Command.SetPool(observed.Pool!, used), cancellationToken,
            new ObjectRef(PodIPPoolObject.Resource.Kind, "", observed.Name, meta.Uid!, meta.ResourceVersion!));
    }

    private async Task<List<UsedRange>?> ReadUsedRangesAsync(CancellationToken cancellationToken)
    {
        var used = await UsedRanges.ReadAsync(term, this, cancellationToken);
        // A pool must not overlap the nodes' own subnets, or the nodes would no longer reach the hosts there.
        used?.AddRange(term.Interfaces.Subnets.Select(subnet => UsedRange.Of(subnet, "a subnet of the nodes")));
        return used;
    }

    private static AskResult.Unavailable RangesUnknown(ObservedPool observed) =>
        new($"PodIPPool {observed.Name} can't be compared with the cluster's other ranges yet");

    private void Publish(ObservedPool observed, ReadyCondition? refusal, Func<IpPool, ImmutableArray<PoolUsage>> usageOf)
    {
        var (o, pool) = (observed.Object, State.Pools.GetValueOrDefault(observed.Name));
        if (observed.IsDeleting ? pool is null : !ObjectWriter.HasFinalizer(o))
        {
            _writer.SetFinalizer(PodIPPoolObject.Resource, o, isSet: !observed.IsDeleting);
            return;
        }
        // A pod needs an address of each family, so the scarcer one counts.
        var usage = pool is null ? new PoolUsage(false, 0, 0) : usageOf(pool).MinBy(family => family.Free)!;
        var ready = pool is null ? refusal! : ConditionOf(observed, pool, refusal, usage);
        string[] subnets = [.. (pool?.Subnets ?? []).Select(subnet => $"{subnet.Cidr}")];
        if (observed.Ready == ready && (o.Status!.Used, o.Status.Free) == (usage.Used, usage.Free) && subnets.SequenceEqual(o.Status.Subnets ?? []))
            return;
        _writer.SetStatus(PodIPPoolObject.Resource, o, o.Status?.Conditions, ready,
            new JsonObject { ["subnets"] = new JsonArray([.. subnets.Select(text => JsonValue.Create(text))]), ["used"] = usage.Used, ["free"] = usage.Free });
    }

    private ReadyCondition ConditionOf(ObservedPool observed, IpPool pool, ReadyCondition? refusal, PoolUsage usage)
    {
        if (refusal is not null)
            return refusal with { Message = $"{refusal.Message}; the previous spec stays in effect" };
        if (observed.IsDeleting)
            return ReadyCondition.False(ReadyCondition.InUse, $"the pool stays in effect, because {PoolRules.DescribeUse(State, pool)}");
        var unit = pool.Allocation == PoolAllocation.Blocks ? "blocks" : "addresses";
        var total = usage.Total == long.MaxValue ? "" : $" of {usage.Total}";
        return usage.Free == 0
            ? new ReadyCondition(true, "Full", $"all {usage.Total} {usage.Family} {unit} are in use: append a subnet")
            : new ReadyCondition(true, "Available", $"{usage.Used}{total} {usage.Family} {unit} are in use");
    }

    private async Task<TimeSpan?> AskAsync(IpAllocator.Command command, CancellationToken cancellationToken) =>
        term.RetryIfFailed(await _allocator.AskAsync(command, cancellationToken));
}
