using System.Collections.Immutable;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>A policy that a change puts over its namespace's budget.</summary>
/// <param name="Node">One node on which it does; null for the node of a pod that has none yet.</param>
internal sealed record BudgetExcess(PolicyRef Policy, Effect Effect, string? Node);

/// <summary>The namespaces' budgets for policies at each stage of a change.</summary>
internal sealed class BudgetForecast(Scenario scenario)
{
    public PolicyBudgets Now { get; } = new(scenario, scenario.Now, scenario.LivePods);

    public PolicyBudgets Rollout { get; } = new(scenario, scenario.Proposed, scenario.LivePods.Select(scenario.Forecast.During).OfType<Pod>());

    public PolicyBudgets After { get; } = new(scenario, scenario.Proposed,
    [
        .. scenario.LivePods.Select(scenario.Forecast.After).OfType<Pod>(), .. scenario.Forecast.NewPods(scenario.LivePods),
        .. scenario.Forecast.FurtherReplicas(scenario.LivePods, NodePolicies.MaxChargedMembers),
    ]);

    /// <summary>Each policy once, with its most serious effect.</summary>
    public IReadOnlyList<BudgetExcess> Excesses => field ??=
    [
        .. NewlyRejected(After, After.Pods.Concat(scenario.DormantPods.Select(scenario.Forecast.After).OfType<Pod>()), Effect.Break)
            .Concat(NewlyRejected(Rollout, Rollout.Pods, Effect.Rollout)).Concat(DependingOnPlacement())
            .OrderBy(excess => excess.Effect).ThenBy(excess => excess.Node, StringComparer.Ordinal).DistinctBy(excess => excess.Policy),
    ];

    /// <summary>The enforced policies that are over budget today, by node. A pod without a node may run on any, so null has them all.</summary>
    private ILookup<string?, PolicyRef> RejectedNow => field ??= (
        from pod in Distinct(Now.Pods.Concat(scenario.DormantPods))
        from policy in Now.Of(pod).Where(Now.IsEnforced)
        from node in new[] { pod.Node, null }
        select (node, policy)).Distinct().ToLookup(entry => (string?)entry.node, entry => entry.policy);

    /// <summary>Equal for pods that no policy, Service or budget tells apart, at any stage.</summary>
    public string VariantOf(Pod pod)
    {
        ImmutableSortedSet<PolicyRef>[] rejected = [Now.Of(pod), Rollout.Of(pod), After.Of(scenario.Forecast.After(pod) ?? pod)];
        return Array.TrueForAll(rejected, stage => stage.IsEmpty) ? pod.Variant
            : string.Join('\n', rejected.Select(stage => string.Join(',', stage)).Prepend(pod.Variant));
    }

    private static IEnumerable<Pod> Distinct(IEnumerable<Pod> pods) => pods.DistinctBy(pod => (pod.Node, pod.Variant));

    private IEnumerable<BudgetExcess> NewlyRejected(PolicyBudgets stage, IEnumerable<Pod> pods, Effect effect) =>
        from pod in Distinct(pods)
        from policy in stage.Of(pod).Except(RejectedNow[pod.Node]).Where(stage.IsEnforced)
        select new BudgetExcess(policy, effect, pod.Node);

    /// <summary>The scheduler may put new pods on a node where their namespace has little of its budget left.</summary>
    private IEnumerable<BudgetExcess> DependingOnPlacement() =>
        from ns in After.Pods.GroupBy(pod => pod.Namespace)
        let unplaced = Distinct(ns.Where(pod => pod is { Node: null, Origin: PodOrigin.New })).ToArray()
        where unplaced.Length > 0
        from node in ns.Select(pod => pod.Node).Distinct().Except(scenario.Change.Drained)
        from policy in After.On(ns.Key, node, unplaced).Except(RejectedNow[node]).Where(After.IsEnforced)
        select new BudgetExcess(policy, Effect.Undecided, node);
}
