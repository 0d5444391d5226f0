using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>What recording failed lookups costs. Pods resolve external names with ndots:5, so three of four answers are a normal NXDOMAIN.</summary>
internal static class LookupBenchmark
{
    private const string Resolver = "198.19.255.200";

    private const int Pods = 4, AnswersPerSecond = 100, WarmUpSeconds = 10;

    private static readonly string[] s_suffixes = [".bench.svc.cluster.local", ".svc.cluster.local", ".cluster.local", ""];

    public static async Task RunAsync(Results results, int seconds)
    {
        // The two nodes run at the same time, because the machine's speed drifts by more than the goal.
        using var ready = new Barrier(2);
        var costs = await Task.WhenAll(((string[])["off", "on"])
            .Select(option => Task.Factory.StartNew(() => Measure(option, seconds, ready), TaskCreationOptions.LongRunning)));
        var (off, on) = (costs[0], costs[1]);
        results.Add(new ResultRow($"the agent at {AnswersPerSecond} DNS answers a second", "% of a core", on.Agent, null, off.Agent, "--dns-failures off", null));
        results.Add(new ResultRow("  added", "% of a core", on.Agent - off.Agent, null, null, "", 0.15));
        results.Add(new ResultRow("ovs-vswitchd", "% of a core", on.Switch, null, off.Switch, "--dns-failures off", null));
        results.Add(new ResultRow("the agent's resident memory", "MiB", on.Mebibytes, null, off.Mebibytes, "--dns-failures off", null));
    }

    private static (double Agent, double Switch, double Mebibytes) Measure(string option, int seconds, Barrier ready)
    {
        using var node = new FabricNode(LabDatapath.Default, null, "--remoting-address", "off", "--dns-failures", option);
        node.Underlay.Namespace.Ip("address", "add", $"{Resolver}/24", "dev", LabUnderlay.Device);
        using var server = new ScriptedDns(node.Underlay.Namespace, IPAddress.Parse(Resolver), query =>
            DnsWire.QuestionOf(query).Name.EndsWith(".local", StringComparison.Ordinal) ? DnsWire.Error(query, code: 3)
                : DnsWire.Answer(query, DnsWire.Address(null, IPAddress.Parse("192.0.2.1"), ttl: 30)));
        node.StartAgent();
        using var namespaces = new PodNamespaces();
        var sockets = Enumerable.Range(0, Pods).Select(number =>
        {
            var pod = namespaces.Take();
            node.Cni.Add($"pod-{number}", pod);
            return LabDns.Open(pod, IPAddress.Any, SocketType.Dgram);
        }).ToList();

        if (!ready.SignalAndWait(TimeSpan.FromMinutes(2)))
            throw new TimeoutException("the other node is not ready");
        LookUp(sockets, WarmUpSeconds);
        var vswitchd = int.Parse(File.ReadAllText(Path.Combine(node.Node.Ovs.RunFolder, "ovs-vswitchd.pid")), CultureInfo.InvariantCulture);
        var before = (Agent: SecondsOf(node.Agent.Id), Switch: SecondsOf(vswitchd));
        LookUp(sockets, seconds);
        var cost = ((SecondsOf(node.Agent.Id) - before.Agent) * 100 / seconds, (SecondsOf(vswitchd) - before.Switch) * 100 / seconds,
            node.Agent.ResidentBytes / 1048576.0);
        sockets.ForEach(socket => socket.Dispose());
        return cost;
    }

    private static double SecondsOf(int pid)
    {
        using var process = Process.GetProcessById(pid);
        return process.TotalProcessorTime.TotalSeconds;
    }

    /// <summary>Each pod keeps its socket, so that no new connection is recorded.</summary>
    private static void LookUp(List<Socket> pods, int seconds)
    {
        var (resolver, answer, began) = (new IPEndPoint(IPAddress.Parse(Resolver), 53), new byte[512], Stopwatch.GetTimestamp());
        for (var lookup = 0; lookup < seconds * AnswersPerSecond / s_suffixes.Length; lookup++)
        {
            while (Stopwatch.GetElapsedTime(began).TotalSeconds * AnswersPerSecond < lookup * s_suffixes.Length)
                Thread.Sleep(1);
            var pod = pods[lookup % pods.Count];
            pod.ReceiveTimeout = 10_000;
            foreach (var suffix in s_suffixes)
            {
                pod.SendTo(DnsWire.Query($"host{lookup}.example.test{suffix}", v6: false), resolver);
                pod.Receive(answer);
            }
        }
    }
}
