using System.Diagnostics;
using System.Net;
using System.Text.Json.Nodes;
using Fabric.FlowRecords;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Bench;

/// <summary>What flow records cost at a high rate of new connections, and how long a query over a day takes.</summary>
internal static class TrafficBenchmark
{
    private const int Rate = 10_000;

    private static readonly int FlowsOfDay = Scale.Of(1000, 10), Seconds = Scale.Of(10, 1);

    /// <summary>The two nodes take turns of ten seconds, the interval of a listing and a write.</summary>
    public static Task ConnectAsync(Results results, int rounds)
    {
        var datapath = $"{LabDatapath.Default.Name} datapath";
        // A subscription to closed sockets would slow down both nodes, so SocketBenchmark measures that part.
        using var with = new FabricNode(LabDatapath.Default, null, "--remoting-address", "off", "--flow-records-sockets", "off");
        using var without = new FabricNode(LabDatapath.Default, null, "--remoting-address", "off", "--flow-records", "off");
        with.StartAgent();
        without.StartAgent();
        using var recorded = PairOn(with);
        using var plain = PairOn(without);
        var before = with.Agent.ProcessorTime - without.Agent.ProcessorTime;
        var turns = Enumerable.Range(0, rounds).Select(_ => (With: Turn(recorded), Without: Turn(plain))).ToList();
        var made = turns.Sum(turn => turn.With) * Seconds;
        results.Add(new ResultRow($"connections a second of {Rate:n0} offered, {datapath}", "/s", turns.Average(turn => turn.With), null,
            turns.Average(turn => turn.Without), "--flow-records off", 0.95, GoalIsFloor: true));
        results.Add(new ResultRow("  more memory in the agent", "MiB", (with.Agent.ResidentBytes - without.Agent.ResidentBytes) / 1048576.0, null, null, "", 30));
        results.Add(new ResultRow("  more processor time of the agent for a connection", "µs",
            (with.Agent.ProcessorTime - without.Agent.ProcessorTime - before).TotalMicroseconds / made, null, null, "", null));
        var top = JsonNode.Parse(LabCommand.Run(Binaries.Cli, "observe", "--admin-socket", with.AdminSocket, "--proto", "tcp", "--top", "nodes", "-o", "json"))!;
        results.Add(new ResultRow("  connections in the records", "", (long)top["top"]![0]!["counts"]!["connections"]!, null, made, "those that were made", null));
        foreach (var loss in top["losses"]!.AsArray())
            Results.Progress($"  {loss!["description"]}");
        return Task.CompletedTask;

        static double Turn(PodPair pair)
        {
            var rates = Enumerable.Range(0, Seconds).Select(_ => pair.Connect(Rate)).ToArray();
            Results.Progress($"  connections in each second: {string.Join(' ', rates.Select(rate => $"{rate:0}"))}");
            return rates.Average();
        }
    }

    public static PodPair PairOn(FabricNode node)
    {
        LabNamespace[] pods = [LabNamespace.Create("pod"), LabNamespace.Create("pod")];
        node.Cni.Add("server", pods[0]);
        node.Cni.Add("client", pods[1]);
        var address = IPAddress.Parse($"{JsonNode.Parse(pods[0].Ip("-json", "-4", "address", "show", "eth0"))![0]!["addr_info"]![0]!["local"]}");
        LabWait.Until(() => pods[1].Pings($"{address}"), "the pods reach each other", TimeSpan.FromMinutes(5));
        return new PodPair(pods, address);
    }

    public static Task QueryAsync(Results results)
    {
        var folder = Directory.CreateTempSubdirectory("fab-t");
        try
        {
            var (path, node, end) = (Path.Combine(folder.FullName, TrafficFile.Name), new NodeName("bench"), DateTimeOffset.UtcNow);
            var flows = Enumerable.Range(0, FlowsOfDay)
                .Select(n => new TrafficFlow(Pod(n % 100, node), Pod(100 + n / 10, new NodeName("peer")), PortRange.Tcp, 8080)).ToArray();
            var (writes, queries) = (new Samples(), new Samples());
            using (var writer = TrafficWriter.Open(path))
            {
                for (var at = end.AddDays(-1); at < end; at = at.AddMinutes(1))
                {
                    var (began, time) = (Stopwatch.GetTimestamp(), at);
                    writer.Write(
                        flows.Select(flow => new TrafficRecord(time, time, node, 1, flow, new TrafficCounts(20, 2, 400, 90_000, 380, 700_000))), [], at);
                    writes.Add(began);
                }
            }
            for (var round = 0; round < 5; round++)
            {
                var began = Stopwatch.GetTimestamp();
                TrafficMerge.Merge(TrafficReader.Read(path, node, new TrafficQuery(end.AddDays(-1), end, TrafficFilter.All), default).Records);
                queries.Add(began);
            }
            results.Add(new ResultRow($"a query over a day, {FlowsOfDay:n0} flows in each minute; the slowest", "ms", queries.P99.TotalMilliseconds, null, null, "", 1000));
            results.Add(new ResultRow("  one write of these flows", "ms", writes.Median.TotalMilliseconds, writes.P99.TotalMilliseconds, null, "", null));
            results.Add(new ResultRow("  the file of that day", "MiB", new FileInfo(path).Length / 1048576.0, null, null, "", null));
            return Task.CompletedTask;
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private static TrafficEnd Pod(int number, NodeName node) => new(IpAddress.V4(0x0af4_0000u + (uint)number), TrafficEndKind.Pod, node)
    {
        Namespace = "shop", Pod = $"app-{number}-7d4b9c6f5-x2x9z", Workload = $"app-{number}", Labels = $"app.kubernetes.io/name=app-{number}",
    };
}
