using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Plans the writes that make PodIPPool objects show one state of the cluster's pools.</summary>
/// <param name="conflicts">As <see cref="PoolRules.FindConflicts"/>.</param>
/// <param name="counters">As <see cref="LeaderTerm.Counters"/>.</param>
internal sealed class PoolPublisher(
    ObjectWriter writer, Allocations state, Dictionary<string, string> conflicts, ILookup<string, (NodeName Node, int Value)> counters, TimeProvider time)
{
    private readonly Func<IpPool, ImmutableArray<PoolUsage>> _usageOf = PoolUsage.CreateLookup(state);

    /// <param name="refusal">Why the object's spec is not in effect.</param>
    public void Publish(ObservedPool observed, ReadyCondition? refusal)
    {
        var (o, pool) = (observed.Object, state.Pools.GetValueOrDefault(observed.Name));
        if (observed.IsDeleting ? pool is null : !ProtectionFinalizer.IsSetOn(o))
        {
            ProtectionFinalizer.Update(writer, PodIPPoolObject.Resource, o, isSet: !observed.IsDeleting);
            return;
        }
        // A pod needs an address of each family, so the scarcer one counts.
        var usage = pool is null ? new PoolUsage(false, 0, 0) : _usageOf(pool).MinBy(family => family.Free)!;
        var byNode = counters[MissedPoolReporter.CounterOf(observed.Name)].OrderBy(entry => entry.Node).ToList();
        var outside = byNode.Sum(entry => (long)entry.Value);
        var ready = pool is null ? refusal! : ConditionOf(observed, pool, refusal, usage);
        if (outside > 0 && ready.IsTrue)
        {
            var nodes = AddressSpace.ListNodes([.. byNode.Select(entry => entry.Node)]);
            var pods = outside == 1
                ? $"1 selected pod on {nodes} has other addresses: recreate it"
                : $"{outside} selected pods on {nodes} have other addresses: recreate them";
            ready = ready with { Message = $"{ready.Message}; {pods}" };
        }
        string[] subnets = [.. (pool?.Subnets ?? []).Select(subnet => $"{subnet.Cidr}")];
        if (observed.Ready == ready && (o.Status!.Used, o.Status.Free, o.Status.PodsOutside) == (usage.Used, usage.Free, outside)
            && subnets.SequenceEqual(o.Status.Subnets ?? []))
            return;
        writer.Set(ObjectWrite.Status(PodIPPoolObject.Resource, o, (ready, string.Join(',', subnets), usage.Used, usage.Free, outside), () =>
        {
            var status = ready.ToStatus(o, o.Status?.Conditions, time.GetUtcNow());
            status["subnets"] = new JsonArray([.. subnets.Select(text => JsonValue.Create(text))]);
            (status["used"], status["free"], status["podsOutside"]) = (usage.Used, usage.Free, outside);
            return status;
        }));
    }

    private ReadyCondition ConditionOf(ObservedPool observed, IpPool pool, ReadyCondition? refusal, PoolUsage usage)
    {
        if (observed.IsDeleting)
            return ReadyCondition.False(ReadyCondition.InUse, $"the pool takes no new pods, and stays because {PoolRules.DescribeUse(state, pool)}");
        if (refusal is not null)
            return refusal with { Message = $"{refusal.Message}; the previous spec stays in effect" };
        if (conflicts.TryGetValue(pool.Name, out var conflict))
            return ReadyCondition.False(ReadyCondition.Conflict, $"{conflict}; the pool stays in effect: move that elsewhere, or else replace the pool");
        var unit = pool.Allocation == PoolAllocation.Blocks ? "blocks" : "addresses";
        var total = usage.Total == long.MaxValue ? "" : $" of {usage.Total}";
        return usage.Free == 0
            ? new ReadyCondition(true, "Full", $"all {usage.Total} {usage.Family} {unit} are in use: append a subnet")
            : new ReadyCondition(true, "Available", $"{usage.Used}{total} {usage.Family} {unit} are in use");
    }
}
