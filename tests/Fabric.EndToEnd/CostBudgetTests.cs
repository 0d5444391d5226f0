using System.Diagnostics;
using System.Globalization;
using Fabric.Lab;
using Xunit.Abstractions;

namespace Fabric.EndToEnd;

/// <summary>A node whose agent has the chart's options.</summary>
public sealed class CostBudgetLab() : KubernetesLab(1, isStore: true, ("pod-cidr-source", "kubernetes"), ("service-cidr", "10.96.0.0/12"),
    ("remoting-address", ""), ("metrics-address", "127.0.0.1:9441"), ("log-level", "information"))
{
    protected override void Prepare(EndToEndNode node)
    {
        base.Prepare(node);
        node.Options.Remove("lease-duration");
    }
}

/// <summary>Counts that stand for the agent's speed and size. Lower a budget when you can. Raising one costs every node.</summary>
public sealed class CostBudgetTests(CostBudgetLab lab, ITestOutputHelper output) : IClassFixture<CostBudgetLab>
{
    // The counts are exact. An ADD allocates about 361 kB.
    private const int AddCommits = 7, AddTransactions = 1, AddNetlinkMessages = 16, AddAllocatedBytes = 380_000;

    // The native agent counts all assemblies that it was compiled from, also those of features that are off.
    private const int IdleAssemblies = 164, IdleThreads = 30, IdleWakeUpsPerSecond = 230;

    /// <summary>The first ADDs fill caches and pools.</summary>
    private const int WarmUpAdds = 4, CountedAdds = 8;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(4), SettlesWithin = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task An_ADD_stays_within_its_budgets() => lab.TestAsync(async () =>
    {
        var (node, pods) = (lab.First, new List<Pod>());
        node.Ovs.DatabaseAppctl("vlog/disable-rate-limit");
        node.Ovs.DatabaseAppctl("vlog/set", "jsonrpc:file:dbg");
        try
        {
            while (pods.Count < WarmUpAdds + CountedAdds)
                pods.Add(await SchedulePodAsync($"pod-{pods.Count}"));
            await MeteredAgent.StartAsync(node);
            await MeteredAgent.StopClockAsync(node);
            await CostOfAddingAsync(pods[..WarmUpAdds]);
            var cost = await CostOfAddingAsync(pods[WarmUpAdds..]);

            output.WriteLine($"{cost}");
            AssertTight(cost.Commits, AddCommits);
            AssertTight(cost.Transactions, AddTransactions);
            AssertTight(cost.NetlinkMessages, AddNetlinkMessages);
            AssertTight(cost.AllocatedBytes, AddAllocatedBytes);
        }
        finally
        {
            node.Program = null;
            await node.CrashAndRestartAsync();
            pods.ForEach(pod => pod.Dispose());
        }
    });

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task An_idle_agent_stays_within_its_budgets() => lab.TestAsync(async () =>
    {
        await lab.First.CrashAndRestartAsync();
        await LabWait.UntilAsync(async () => (await NodeAdmin.StatusAsync(lab.First)).Remoting is { IsMember: true }, "the agent is a member", SettlesWithin);
        var (window, before) = (Stopwatch.StartNew(), WakeUps());

        // The start leaves work and threads behind for a while, so the first quiet window counts.
        await LabWait.UntilAsync(() =>
        {
            if (window.Elapsed < Window)
                return Task.FromResult(false);
            var now = WakeUps();
            var rate = now.Sum(thread => thread.Value - before.GetValueOrDefault(thread.Key)) / window.Elapsed.TotalSeconds;
            output.WriteLine($"{now.Count} threads, {rate:0} wake-ups a second");
            (window, before) = (Stopwatch.StartNew(), now);
            return Task.FromResult(now.Count <= IdleThreads && rate <= IdleWakeUpsPerSecond);
        }, $"the agent has at most {IdleThreads} threads, and wakes at most {IdleWakeUpsPerSecond} times a second", SettlesWithin);

        output.WriteLine($"{Metrics()["fabric_assemblies"]} assemblies");
        Assert.InRange(Metrics()["fabric_assemblies"], 1, IdleAssemblies);
    });

    /// <summary>Also fails if the budget is so high that a fifth more would pass.</summary>
    private static void AssertTight(long cost, int budget) => Assert.InRange(cost, budget * 5 / 6 + 1, budget);

    private async Task<Pod> SchedulePodAsync(string name)
    {
        var created = await lab.PutPodAsync(lab.First, name);
        var pod = lab.First.NewPod();
        pod.CniArgs = $"IgnoreUnknown=1;K8S_POD_NAMESPACE=default;K8S_POD_NAME={name};K8S_POD_UID={created.Metadata.Uid}";
        return pod;
    }

    /// <returns>The mean cost of the ADDs.</returns>
    private async Task<Cost> CostOfAddingAsync(List<Pod> pods)
    {
        var before = await CountAsync();
        foreach (var pod in pods)
            await pod.AddAsync();
        var after = await CountAsync();
        return new Cost(
            Mean(cost => cost.Commits), Mean(cost => cost.Transactions), Mean(cost => cost.NetlinkMessages), Mean(cost => cost.AllocatedBytes));

        long Mean(Func<Cost, long> counter) => (long)Math.Round((double)(counter(after) - counter(before)) / pods.Count);
    }

    private async Task<Cost> CountAsync()
    {
        var commits = (await lab.First.EventsAsync()).DistinctBy(e => e.Envelope.CommitId).Count();
        // Each of the agent's transactions asks ovs-vswitchd to confirm it.
        var transactions = File.ReadLines(lab.First.Ovs.DatabaseLog)
            .Count(line => line.Contains("received request, method=\"transact\"", StringComparison.Ordinal) && line.Contains("next_cfg", StringComparison.Ordinal));
        var (netlinkMessages, allocatedBytes) = await MeteredAgent.ReadCountersAsync(lab.First);
        return new Cost(commits, transactions, netlinkMessages, allocatedBytes);
    }

    private Dictionary<string, long> Metrics() => lab.First.Namespace.Run("curl", "-s", "http://127.0.0.1:9441/metrics").Split('\n')
        .Select(line => line.Split(' ')).Where(parts => parts is [not "#", _])
        .ToDictionary(parts => parts[0], parts => (long)double.Parse(parts[1], CultureInfo.InvariantCulture));

    /// <summary>How often each thread has gone to sleep (proc_pid_status(5)).</summary>
    private Dictionary<string, long> WakeUps() =>
        LabCommand.Run("sh", "-c", $"grep -sH ^voluntary_ctxt_switches /proc/{lab.First.Agent!.Pid}/task/*/status; true")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(':'))
            .ToDictionary(parts => parts[0], parts => long.Parse(parts[^1], CultureInfo.InvariantCulture));

    private sealed record Cost(long Commits, long Transactions, long NetlinkMessages, long AllocatedBytes);
}
