using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Bench;

/// <summary>DEL, and an ADD that runs beside it, with a large conntrack table against an empty one.</summary>
internal static class ConntrackBenchmark
{
    private const int PortsPerSocket = 50_000, MaxFills = 20;

    private static readonly int Entries = Scale.Of(200_000, 2_000);

    /// <param name="build">The folder of another build's programs; null: this one's.</param>
    public static Task RunAsync(Results results, string? build, int rounds)
    {
        var datapath = LabDatapath.Default;
        using var pods = new PodNamespaces();
        using var fabric = new FabricNode(datapath, build, "--remoting-address", "off");
        fabric.StartAgent();
        var (client, server, leaving, arriving) = (pods.Take(), pods.Take(), pods.Take(), pods.Take());
        fabric.Cni.Add("client", client);
        fabric.Cni.Add("server", server);
        // No replies, and no errors that would end the entries.
        server.Run("nft", "add table ip t; add chain ip t in { type filter hook input priority 0; policy drop; }");
        if (datapath.IsKernel)
            fabric.Node.Namespace.Run("sysctl", "-w", "net.netfilter.nf_conntrack_udp_timeout=3600");
        var target = IPAddress.Parse(JsonNode.Parse(server.Ip("-json", "-4", "address", "show", "eth0"))![0]!["addr_info"]![0]!["local"]!.GetValue<string>());

        Measure(() => { });
        var empty = Measure(() => { });
        var full = Measure(() => Fill(fabric, client, target));

        var against = "the same with an empty table";
        results.Add(Row($"DEL with {Entries:n0} entries, {datapath.Name} datapath", full.Del, empty.Del));
        results.Add(Row("  an ADD beside it", full.Add, empty.Add));
        return Task.CompletedTask;

        ResultRow Row(string measure, Samples got, Samples reference) =>
            new(measure, "ms", got.Median.TotalMilliseconds, got.P99.TotalMilliseconds, reference.Median.TotalMilliseconds, against, null);

        (Samples Del, Samples Add) Measure(Action prepare)
        {
            var (del, add) = (new Samples(), new Samples());
            for (var round = 0; round < rounds; round++)
            {
                prepare();
                fabric.Cni.Add("leaving", leaving);
                Parallel.Invoke(() => del.Add(fabric.Cni.Del("leaving", leaving)), () => add.Add(fabric.Cni.Add("arriving", arriving)));
                fabric.Cni.Del("arriving", arriving);
            }
            return (del, add);
        }
    }

    /// <summary>Sends one datagram for each missing entry, and again for those that the datapath has dropped or timed out.</summary>
    private static void Fill(FabricNode fabric, LabNamespace client, IPAddress target)
    {
        using var inside = NetworkNamespace.Open(client.NetnsPath);
        for (var fill = 0; Entries - Count(fabric) is > 0 and var missing; fill++)
        {
            if (fill == MaxFills)
                throw new InvalidOperationException($"{missing:n0} conntrack entries are still missing; is net.netfilter.nf_conntrack_max too low?");
            Results.Progress($"adding {missing:n0} conntrack entries");
            using var socket = inside.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp));
            for (var port = 1; port <= Math.Min(missing + 100, PortsPerSocket); port++)
            {
                socket.SendTo([0], new IPEndPoint(target, port));
                // The userspace datapath reads from a small buffer.
                if (port % 128 == 0 && !fabric.Node.Ovs.Datapath.IsKernel)
                    Thread.Sleep(1);
            }
        }
    }

    private static int Count(FabricNode fabric) => int.Parse(
        fabric.Node.Ovs.Datapath.IsKernel
            ? fabric.Node.Namespace.Run("sysctl", "-n", "net.netfilter.nf_conntrack_count")
            : fabric.Node.Ovs.Appctl("dpctl/ct-get-nconns"),
        CultureInfo.InvariantCulture);
}
