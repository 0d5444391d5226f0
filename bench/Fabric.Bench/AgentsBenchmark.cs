using System.Diagnostics;
using System.Globalization;
using System.Net;
using Fabric.Contracts;
using Fabric.Remoting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Bench;

/// <summary>What being one of many agents costs each of them: the real cluster of agents, all in this process, over loopback.</summary>
/// <remarks>Figures are of all agents together, divided by their number. Nothing else may use loopback meanwhile.</remarks>
internal static class AgentsBenchmark
{
    /// <summary>
    /// Each of so many that start together makes a connection to every other agent, on the processors of one machine. If that takes longer than a
    /// heartbeat may be late, they take each other for dead; with two processors that happens at 50 to 80 agents.
    /// </summary>
    private const int Together = 10;

    private static readonly TimeSpan Rest = Scale.Seconds(30);

    private static readonly TimeSpan JoinTimeout = TimeSpan.FromMinutes(2);

    public static async Task RunAsync(Results results)
    {
        foreach (var count in Scale.Of<int[]>([3, 30, 60], [3]))
            await MeasureAsync(results, count);
    }

    private static async Task MeasureAsync(Results results, int count)
    {
        var store = new MemoryClusterStore();
        var memory = Resident();
        using var stop = new CancellationTokenSource();
        var agents = new List<AgentCluster>();
        var running = new List<Task>();
        var joining = new Stopwatch();
        while (agents.Count < count)
        {
            joining.Restart();
            for (var i = 0; i < Together && agents.Count < count; i++)
            {
                agents.Add(await OpenAsync($"node-{agents.Count}", store, stop.Token));
                running.Add(agents[^1].RunAsync(stop.Token));
            }
            if (await WaitUntilOneAsync(agents))
                continue;
            Results.Progress($"{count} agents: skipped, because this machine is too slow to let them join within {JoinTimeout.TotalMinutes:0} min");
            await stop.CancelAsync();
            await Task.WhenAll(running);
            return;
        }
        var what = $"{count} agents";
        Add(results, $"{what}: start of the last {Math.Min(count, Together)} until all see all", "s", joining.Elapsed.TotalSeconds);
        // What joining has left to do is no rest.
        await Task.Delay(Rest);
        var (processor, bytes, began) = (Environment.CpuUsage.TotalTime, LoopbackBytes(), Stopwatch.GetTimestamp());
        await Task.Delay(Rest);
        var seconds = Stopwatch.GetElapsedTime(began).TotalSeconds;
        Add(results, $"{what} at rest: processor time of each", "ms/s", (Environment.CpuUsage.TotalTime - processor).TotalMilliseconds / seconds / count);
        Add(results, $"{what} at rest: sent by each", "kB/s", (LoopbackBytes() - bytes) / 1e3 / seconds / count);
        Add(results, $"{what}: memory of each", "MiB", (Resident() - memory) / (double)(1 << 20) / count);
        await stop.CancelAsync();
        await Task.WhenAll(running);
    }

    private static async Task<AgentCluster> OpenAsync(string node, MemoryClusterStore store, CancellationToken cancellationToken)
    {
        var certificates = await AgentCertificates.OpenAsync(
            new AuthorityLease(store), node, IPAddress.Loopback, new CertificateTimings(), TimeProvider.System, NullLogger.Instance, cancellationToken);
        // All have one address here, and a new agent hears from all others at once.
        var options = new AgentClusterOptions(node, new IPEndPoint(IPAddress.Loopback, 0)) { Limits = new TransportLimits { MaxHandshakesPerAddress = 256 } };
        return new AgentCluster(options, store, certificates, TimeProvider.System, NullLogger.Instance);
    }

    private static async Task<bool> WaitUntilOneAsync(List<AgentCluster> agents)
    {
        var (waited, told) = (Stopwatch.StartNew(), Stopwatch.StartNew());
        while (!agents.TrueForAll(a => a.Members.Count(m => m is { Status: "up", IsReachable: true }) == agents.Count))
        {
            if (waited.Elapsed > JoinTimeout)
                return false;
            if (told.Elapsed > TimeSpan.FromSeconds(10))
            {
                Results.Progress($"  {agents.Count(a => a.Status.IsUp)} of {agents.Count} agents are up");
                told.Restart();
            }
            await Task.Delay(TimeSpan.FromMilliseconds(100));
        }
        return true;
    }

    private static long Resident()
    {
        GC.Collect();
        return Environment.WorkingSet;
    }

    private static long LoopbackBytes()
    {
        // proc_pid_net(5): "lo: BYTES packets errs …"
        var line = File.ReadLines("/proc/self/net/dev").First(l => l.TrimStart().StartsWith("lo:", StringComparison.Ordinal));
        return long.Parse(line.Split(':')[1].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0], CultureInfo.InvariantCulture);
    }

    private static void Add(Results results, string measure, string unit, double got) =>
        results.Add(new ResultRow(measure, unit, got, null, null, "", null));
}
