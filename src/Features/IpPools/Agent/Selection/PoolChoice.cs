using System.Collections.Immutable;

namespace Fabric.IpPools.Agent;

/// <summary>Where a pod's addresses come from.</summary>
internal abstract record PoolChoice
{
    private PoolChoice()
    {
    }

    public sealed record NodeCidr : PoolChoice;

    public sealed record Chosen(IpPool Pool) : PoolChoice;

    /// <summary>It can't be decided yet.</summary>
    public sealed record Undecided(string Reason) : PoolChoice;

    /// <summary>The pod requests a pool or claim that it can't use.</summary>
    public sealed record Refused(string Reason) : PoolChoice;

    /// <summary>Chooses among the pools in effect, unless an object that the leader has yet to apply would change the choice.</summary>
    /// <param name="requested">The pool that the pod or its claim names.</param>
    public static PoolChoice Of(PoolSelectorLabels pod, string? requested, ImmutableArray<IpPool> active, IEnumerable<ObservedPool> objects)
    {
        var current = active.ToDictionary(pool => pool.Name, StringComparer.Ordinal);
        var pending = objects.Select(o => (Object: o, Next: NextSpecOf(o, current.GetValueOrDefault(o.Name))!))
            .Where(entry => entry.Next is not null && entry.Next.Selection != current.GetValueOrDefault(entry.Object.Name)?.Selection).ToList();
        var currentChoice = ChooseFrom(active, pod, requested);
        var nextPools = pending.Select(entry => entry.Next).UnionBy(active, pool => pool.Name);
        var nextChoice = pending.Count == 0 ? currentChoice : ChooseFrom(nextPools, pod, requested);
        if (nextChoice != currentChoice)
        {
            var awaited = pending.Select(entry => entry.Object).OrderBy(o => o.Name != (nextChoice as Chosen)?.Pool.Name).First();
            var reason = awaited.Ready is { IsTrue: false } ready ? ready.Message : "check the leader and the cluster store with fabric status";
            var change = awaited.IsDeleting ? "deletion" : "spec";
            return nextChoice is Refused ? nextChoice : new Undecided($"the {change} of PodIPPool {awaited.Name} is not in effect yet: {reason}");
        }
        return requested is not null && !current.ContainsKey(requested) && objects.FirstOrDefault(o => o.Name == requested)?.Rejection is { } rejection
            ? new Refused($"PodIPPool {requested} is not in effect: {rejection}")
            : currentChoice;
    }

    /// <summary>A pool as it is once its deletion is in effect: it keeps its claims, but selects no pods.</summary>
    public static IpPool Close(IpPool pool) => pool with { Selection = pool.Selection with { AutoAssign = false } };

    public static IEnumerable<IpPool> ByPriority(IEnumerable<IpPool> pools) =>
        pools.OrderByDescending(pool => pool.Selection.Priority).ThenBy(pool => pool.Name, StringComparer.Ordinal);

    private static IpPool? NextSpecOf(ObservedPool observed, IpPool? current) =>
        observed.IsDeleting ? current is null ? null : Close(current) : observed.Rejection is null ? observed.Pool : null;

    private static PoolChoice ChooseFrom(IEnumerable<IpPool> pools, PoolSelectorLabels pod, string? requested)
    {
        // While the Pod can't be read, pools without autoAssign are candidates too, because its annotation may name one of them.
        var candidate = requested is not null
            ? pools.FirstOrDefault(pool => pool.Name == requested)
            : ByPriority(pools).FirstOrDefault(pool =>
                !pool.Selection.Overflow && (pool.Selection.AutoAssign || pod.PodLabels is null) && pod.Match(pool.Selection) != false);
        if (candidate is null)
            return requested is null ? new NodeCidr() : new Refused($"there is no PodIPPool {requested}: create it, or name one that kubectl get podippools lists");
        return (pod.PodLabels is null ? null : pod.Match(candidate.Selection)) switch
        {
            true => new Chosen(candidate),
            false => new Refused($"PodIPPool {candidate.Name} does not permit it: {pod.DescribeMismatch(candidate.Selection)}; change the selector or the labels"),
            null => new Undecided($"PodIPPool {candidate.Name} may apply, but the pod, its namespace or its node can't be read from the Kubernetes API"),
        };
    }
}
