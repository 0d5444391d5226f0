using System.Net;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>
/// The instructions for a packet and for a new connection on the kernel datapath, against flannel with kube-proxy: on one node and between two, directly
/// and through a Service.
/// </summary>
internal static class InstructionBenchmark
{
    private const string Baseline = "a Linux bridge with VXLAN and kube-proxy, as flannel sets them up";

    public static Task RunAsync(Results results, int rounds)
    {
        if (SmallCluster.KubeProxy is null || Guest.Current is not (null or Guest.Debian))
        {
            Results.Progress("instructions: skipped, it needs kube-proxy in KUBEBUILDER_ASSETS and starts a guest of its own");
            return Task.CompletedTask;
        }
        // The program divides --rounds by 12.
        return Guest.Current is null ? Guest.RunAsync(results, Guest.Debian, "instructions", "--rounds", $"{rounds * 12}") : MeasureAsync(results, rounds);
    }

    private static async Task MeasureAsync(Results results, int rounds)
    {
        LabCommand.Run("modprobe", "br_netfilter");
        CountSockets(results, rounds);
        // flannel comes first: once an agent has subscribed to conntrack events, the kernel prepares them in all namespaces.
        var baseline = new Dictionary<PathKind, (double[] Packet, double[] Connection)>();
        await using (var flannel = await SmallCluster.StartFlannelAsync())
        {
            foreach (var (kind, path) in flannel.Paths)
            {
                path.WaitUntilServed();
                baseline[kind] = (Repeat(rounds, path.CountPacket), Repeat(rounds, path.CountConnection));
            }
        }
        Results.Progress("starting Fabric beside kube-proxy …");
        await using var fabric = await SmallCluster.StartFabricAsync();
        foreach (var path in fabric.Paths.Values)
            path.WaitUntilServed();
        foreach (var (kind, path) in fabric.Paths)
        {
            var first = Repeat(rounds, path.CountFirstConnection);
            results.Add(Row($"{kind}, {(kind.HasService ? "Service" : "pod to pod")}: a packet", Repeat(rounds, path.CountPacket), baseline[kind].Packet, 1));
            results.Add(Row("  a new connection", Repeat(rounds, path.CountConnection), baseline[kind].Connection, 1));
            results.Add(Row("  the first one, with upcalls", first, baseline[kind].Connection, null));
        }
    }

    /// <summary>The part of each count that no network plugin can avoid.</summary>
    private static void CountSockets(Results results, int rounds)
    {
        using var client = LabNamespace.Create("client");
        using var server = LabNamespace.Create("server");
        client.Ip("link", "add", "eth0", "up", "type", "veth", "peer", "name", "eth0", "netns", server.Name);
        client.Ip("address", "add", "10.244.0.1/24", "dev", "eth0");
        server.Ip("address", "add", "10.244.0.2/24", "dev", "eth0");
        server.Ip("link", "set", "eth0", "up");
        var address = IPEndPoint.Parse("10.244.0.2:8080");
        using var listener = TcpPath.Listen(server, address);
        var path = new TcpPath(client, address, listener, []);
        results.Add(Row("IPv4, only a veth pair: a packet", Repeat(rounds, path.CountPacket), null, null));
        results.Add(Row("  a new connection", Repeat(rounds, path.CountConnection), null, null));
    }

    /// <returns>The counts in ascending order, without that of a first round, which warms up.</returns>
    private static double[] Repeat(int rounds, Func<double> count) => [.. Enumerable.Range(0, rounds + 1).Select(_ => count()).ToList()[1..].Order()];

    /// <summary>The medians. The highest count takes the place of the p99, and shows how well the rounds agree.</summary>
    private static ResultRow Row(string measure, double[] counts, double[]? baseline, double? goal) =>
        new(measure, "", Math.Round(counts[counts.Length / 2]), counts[^1], baseline?[baseline.Length / 2], baseline is null ? "" : Baseline, goal);
}
