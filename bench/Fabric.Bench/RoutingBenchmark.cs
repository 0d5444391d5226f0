using System.Net;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>One TCP stream between pods of two nodes with real agents: routed directly, against the tunnel.</summary>
internal static class RoutingBenchmark
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);

    public static Task RunAsync(Results results, int rounds)
    {
        var made = new Stack<IDisposable>();
        try
        {
            var (direct, tunnel) = (Cluster("hybrid", made), Cluster("tunnel", made));
            // The first round warms up.
            var turns = Enumerable.Range(0, rounds + 1).Select(_ => (Direct: direct.Send(), Tunnel: tunnel.Send())).ToList()[1..];
            results.Add(new ResultRow($"TCP between pods of two nodes, direct, {LabDatapath.Default.Name} datapath", "Gbit/s",
                turns.Select(turn => turn.Direct).Order().ElementAt(rounds / 2), null, turns.Select(turn => turn.Tunnel).Order().ElementAt(rounds / 2),
                "VXLAN", 1.1, GoalIsFloor: true));
        }
        finally
        {
            while (made.TryPop(out var thing))
                thing.Dispose();
        }
        return Task.CompletedTask;
    }

    private static PodPair Cluster(string mode, Stack<IDisposable> made)
    {
        var first = new FabricNode(LabDatapath.Default, null, "--routing-mode", mode, "--remoting-address", "off");
        made.Push(first);
        var second = first.AddPeer();
        made.Push(second);
        var (server, client) = (PodOn(first), PodOn(second));
        var address = IPAddress.Parse($"{JsonNode.Parse(server.Ip("-json", "-4", "address", "show", "eth0"))![0]!["addr_info"]![0]!["local"]}");
        var pair = new PodPair([server, client], address);
        made.Push(pair);
        LabWait.Until(() => LabNode.Pings(client, address) && (mode == "tunnel" || IsDirect(first) && IsDirect(second)), "the pods reach each other", Long);
        return pair;
    }

    private static bool IsDirect(FabricNode node) =>
        LabCommand.Run(Binaries.Cli, "mesh", "--admin-socket", node.AdminSocket).Contains("  direct  ", StringComparison.Ordinal);

    private static LabNamespace PodOn(FabricNode node)
    {
        node.StartAgent();
        var pod = LabNamespace.Create("pod");
        node.Cni.Add("pod", pod);
        return pod;
    }
}
