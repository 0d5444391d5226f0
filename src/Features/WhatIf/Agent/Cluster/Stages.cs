namespace Fabric.WhatIf.Agent;

/// <summary>The states that a cluster passes through.</summary>
/// <param name="Rollout">The objects are applied, and only old pods serve.</param>
/// <param name="After">All pods are replaced.</param>
/// <param name="Hooks">Only the hooks that precede the change are applied.</param>
/// <param name="Added">The pods of the workloads that succeed no other.</param>
internal sealed record Stages(ClusterState Now, ClusterState Rollout, ClusterState After, Lazy<ClusterState> Hooks, IReadOnlyList<Pod> Added)
{
    /// <param name="recorded">The pods at the ends of recorded connections.</param>
    public static Stages Of(Scenario scenario, IEnumerable<Pod> recorded)
    {
        var (forecast, nodes, budgets) = (scenario.Forecast, scenario.Nodes, scenario.Budgets);
        Pod[] live = [.. scenario.LivePods], added = [.. forecast.NewPods(live)];
        Pod[] known = [.. live.Concat(scenario.DormantPods).Concat(recorded).Distinct<Pod>(ReferenceEqualityComparer.Instance)];
        Pod[] allVersions = [.. known, .. Versions(known, forecast.After), .. added];
        var proposed = Compile(scenario.Proposed, allVersions, budgets.After);
        var hasSameBudgets = allVersions.All(pod => budgets.Rollout.Of(pod).SetEquals(budgets.After.Of(pod)));
        var rolling = hasSameBudgets ? proposed : Compile(scenario.Proposed, allVersions, budgets.Rollout);

        Pod[] scaledToZero = [.. scenario.DormantPods.Where(pod => pod.ControllerKind is not (EvaluatedKind.CronJob or EvaluatedKind.Job))];
        Pod[] stillAtZero = [.. Versions(scaledToZero, forecast.After)];
        // Readiness can't be predicted, but a pod that is not ready now does not bridge a drain.
        var evicted = live.Where(pod => pod.IsReady && forecast.IsEvicted(pod)).Select(pod => pod.Workload).ToHashSet();
        var bridging = live.Where(pod => !forecast.HasDowntime(pod) && (pod.IsReady || !evicted.Contains(pod.Workload)));
        return new Stages(
            new ClusterState(scenario.Now, Compile(scenario.Now, known, budgets.Now), pod => pod, live, scaledToZero, nodes),
            new ClusterState(scenario.Proposed, rolling, forecast.During, Versions(bridging, forecast.During), stillAtZero, nodes),
            new ClusterState(scenario.Proposed, proposed, forecast.After, [.. Versions(live, forecast.After), .. added], stillAtZero, nodes),
            new(() => new ClusterState(scenario.WithHooks, Compile(scenario.WithHooks, allVersions, new PolicyBudgets(scenario, scenario.WithHooks, live)),
                pod => pod, live, scaledToZero, nodes)),
            added);

        CompiledPolicies Compile(ObjectSet objects, Pod[] pods, PolicyBudgets stage) => new(objects, pods, scenario.Live.Attachments, nodes, stage);
    }

    private static IEnumerable<Pod> Versions(IEnumerable<Pod> pods, Func<Pod, Pod?> versionOf) => pods.Select(versionOf).OfType<Pod>();
}
