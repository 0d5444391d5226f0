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
    // The ADD itself sends 16 netlink messages and allocates about 300 kB. The rest is the work that a new link starts, which a slow machine counts too.
    private const int AddCommits = 7, AddTransactions = 1, AddNetlinkMessages = 36, AddAllocatedBytes = 700_000;

    // The native agent counts all assemblies that it was compiled from, also those of features that are off.
    private const int IdleAssemblies = 153, IdleThreads = 28, IdleWakeUpsPerSecond = 230;

    /// <summary>Periodic work adds to some ADDs, so the cheapest of these counts.</summary>
    private const int Adds = 7;

    private static readonly TimeSpan Window = TimeSpan.FromSeconds(4), SettlesWithin = TimeSpan.FromSeconds(90);

    [SkippableFact]
    public Task An_ADD_stays_within_its_budgets() => lab.TestAsync(async () =>
    {
        var (pods, costs) = (new List<Pod>(), new List<Cost>());
        lab.First.Ovs.DatabaseAppctl("vlog/disable-rate-limit");
        lab.First.Ovs.DatabaseAppctl("vlog/set", "jsonrpc:file:dbg");
        try
        {
            while (pods.Count < Adds)
            {
                // Reading the counters has a cost too.
                var (first, before) = (await CountAsync(), await CountAsync());
                pods.Add(await lab.First.AddPodAsync());
                var after = await CountAsync();
                costs.Add(new Cost(after.Commits - before.Commits, after.Transactions - before.Transactions, after.Netlink - before.Netlink,
                    after.Allocated - before.Allocated - (before.Allocated - first.Allocated)));
            }
        }
        finally
        {
            pods.ForEach(pod => pod.Dispose());
        }

        output.WriteLine(string.Join('\n', costs));
        Assert.InRange(costs.Min(cost => cost.Commits), 1, AddCommits);
        Assert.InRange(costs.Min(cost => cost.Transactions), 1, AddTransactions);
        Assert.InRange(costs.Min(cost => cost.Netlink), 1, AddNetlinkMessages);
        Assert.InRange(costs.Where(cost => cost.Allocated > 0).Min(cost => cost.Allocated), 1, AddAllocatedBytes);
    });

    [SkippableFact]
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

    private async Task<Cost> CountAsync()
    {
        var commits = (await lab.First.EventsAsync()).DistinctBy(e => e.Envelope.CommitId).Count();
        // Each of the agent's transactions asks ovs-vswitchd to confirm it.
        var transactions = File.ReadLines(lab.First.Ovs.DatabaseLog)
            .Count(line => line.Contains("received request, method=\"transact\"", StringComparison.Ordinal) && line.Contains("next_cfg", StringComparison.Ordinal));
        var metrics = Metrics();
        return new Cost(commits, transactions, metrics["fabric_netlink_messages_total"], metrics["fabric_allocated_bytes_total"]);
    }

    private Dictionary<string, long> Metrics() => lab.First.Namespace.Run("curl", "-s", "http://127.0.0.1:9441/metrics").Split('\n')
        .Select(line => line.Split(' ')).Where(parts => parts is [not "#", _])
        .ToDictionary(parts => parts[0], parts => (long)double.Parse(parts[1], CultureInfo.InvariantCulture));

    /// <summary>How often each thread has gone to sleep (proc_pid_status(5)).</summary>
    private Dictionary<string, long> WakeUps() =>
        LabCommand.Run("sh", "-c", $"grep -sH ^voluntary_ctxt_switches /proc/{lab.First.Agent!.Pid}/task/*/status; true")
            .Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(':'))
            .ToDictionary(parts => parts[0], parts => long.Parse(parts[^1], CultureInfo.InvariantCulture));

    private sealed record Cost(long Commits, long Transactions, long Netlink, long Allocated);
}
