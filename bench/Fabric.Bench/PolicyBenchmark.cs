using System.Diagnostics;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Policy;
using Fabric.TestSetup;

namespace Fabric.Bench;

/// <summary>What 1,000 and 10,000 NetworkPolicies cost a node, in a cluster of 100,000 pods (<see cref="MadeUpPolicies"/>).</summary>
/// <remarks>
/// The way between agents is left out: the index of all pods, which only some agents keep, is in this process. "Until the flows are in place" is measured
/// by <see cref="PolicyChangeBenchmark"/>.
/// </remarks>
internal static class PolicyBenchmark
{
    public static async Task RunAsync(Results results, int rounds)
    {
        foreach (var count in Scale.Of<int[]>([1_000, 10_000], [1_000]))
        {
            var policies = new MadeUpPolicies(count);
            // The first run finds the code compiled by the one before.
            Compile(results, policies, isMeasured: false);
            var node = Compile(results, policies, isMeasured: true);
            ChangePolicies(results, node, rounds);
            await PolicyChangeBenchmark.RunAsync(results, node, rounds);
        }
    }

    private static PolicyNode Compile(Results results, MadeUpPolicies policies, bool isMeasured)
    {
        var node = new PolicyNode();
        var empty = Live();
        var began = Stopwatch.GetTimestamp();
        node.ReadPods();
        var read = Stopwatch.GetElapsedTime(began);
        var index = Live();
        began = Stopwatch.GetTimestamp();
        var change = node.Compile(policies);
        var compiled = Stopwatch.GetElapsedTime(began);
        node.State = node.State.With(node.State.Policies.Apply(1, change));
        var kept = Live();
        began = Stopwatch.GetTimestamp();
        var flows = node.State is var state ? FlowsOf(AgentTestOptions.NewFlowPlan(), state) : 0;
        var planned = Stopwatch.GetElapsedTime(began);
        if (!isMeasured)
            return node;
        var without = FlowsOf(AgentTestOptions.NewFlowPlan(), node.State.With(PolicyState.Empty));
        Add($"{policies.Count:n0} policies: read and compile for a node of 100 pods", "ms", compiled.TotalMilliseconds);
        Add("  plan their flows", "ms", planned.TotalMilliseconds);
        Add("  flows for policies", "flows", flows - without);
        Add("  selected pods x peers x ports, one by one", "flows", node.Product);
        Add("  memory of the node's policies and rules", "MB", (kept - index) / 1e6);
        Add($"  fill the index of {MadeUpPolicies.Pods:n0} pods", "ms", read.TotalMilliseconds);
        Add("  memory of the index", "MB", (index - empty) / 1e6);
        return node;

        void Add(string measure, string unit, double got) => results.Add(new ResultRow(measure, unit, got, null, null, "", null));
    }

    private static void ChangePolicies(Results results, PolicyNode node, int rounds)
    {
        var plan = AgentTestOptions.NewFlowPlan();
        FlowsOf(plan, node.State);
        var samples = new Samples();
        for (var round = -20; round < rounds; round++)
        {
            var changed = MadeUpPolicies.Changed(round + 20);
            var began = Stopwatch.GetTimestamp();
            node.Policies.Set(PolicyReader.Read(changed));
            var change = node.Settle();
            node.State = node.State.With(node.State.Policies.Apply(node.State.Policies.SequenceNr + 1, change));
            plan.Compute(node.State);
            if (round >= 0)
                samples.Add(began);
        }
        results.Add(new ResultRow("  one policy changes: until its flows are planned", "ms",
            samples.Median.TotalMilliseconds, samples.P99.TotalMilliseconds, null, "", null));
    }

    private static int FlowsOf(FlowPlan plan, NodeState state) => plan.Compute(state).Sum(owned => owned.Value.Length);

    private static long Live() => GC.GetTotalMemory(forceFullCollection: true);
}
