using System.Net;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>One TCP stream between pods of two nodes with real agents: routed directly or encrypted, against the plain tunnel.</summary>
internal static class RoutingBenchmark
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);

    public static Task RunAsync(Results results, int rounds) => CompareAsync(results, rounds, "direct", 1.1, "--routing-mode", "hybrid");

    public static Task EncryptAsync(Results results, int rounds)
    {
        if (LabDatapath.Default.IsKernel)
            return CompareAsync(results, rounds, "encrypted", null, "--encryption", "wireguard", "--encryption-strict", "on");
        Results.Progress("encryption: skipped, it needs KERNEL=1");
        return Task.CompletedTask;
    }

    /// <param name="path">What <c>fabric mesh</c> says of the peer once the options are in effect.</param>
    private static Task CompareAsync(Results results, int rounds, string path, double? goal, params string[] options)
    {
        var made = new Stack<IDisposable>();
        try
        {
            var (subject, tunnel) = (Cluster(path, options, made), Cluster("up", [], made));
            // The first round warms up.
            var turns = Enumerable.Range(0, rounds + 1).Select(_ => (Subject: subject.Send(), Tunnel: tunnel.Send())).ToList()[1..];
            results.Add(new ResultRow($"TCP between pods of two nodes, {path}, {LabDatapath.Default.Name} datapath", "Gbit/s",
                turns.Select(turn => turn.Subject).Order().ElementAt(rounds / 2), null, turns.Select(turn => turn.Tunnel).Order().ElementAt(rounds / 2),
                "VXLAN", goal, GoalIsFloor: true));
        }
        finally
        {
            while (made.TryPop(out var thing))
                thing.Dispose();
        }
        return Task.CompletedTask;
    }

    private static PodPair Cluster(string path, string[] options, Stack<IDisposable> made)
    {
        var first = new FabricNode(LabDatapath.Default, null, [.. options, "--remoting-address", "off"]);
        made.Push(first);
        var second = first.AddPeer();
        made.Push(second);
        var (server, client) = (PodOn(first), PodOn(second));
        var address = IPAddress.Parse($"{JsonNode.Parse(server.Ip("-json", "-4", "address", "show", "eth0"))![0]!["addr_info"]![0]!["local"]}");
        var pair = new PodPair([server, client], address);
        made.Push(pair);
        LabWait.Until(() => LabNode.Pings(client, address) && Shows(first, path) && Shows(second, path), "the pods reach each other", Long);
        return pair;
    }

    private static bool Shows(FabricNode node, string path) =>
        LabCommand.Run(Binaries.Cli, "mesh", "--admin-socket", node.AdminSocket).Contains($"  {path}  ", StringComparison.Ordinal);

    private static LabNamespace PodOn(FabricNode node)
    {
        node.StartAgent();
        var pod = LabNamespace.Create("pod");
        node.Cni.Add("pod", pod);
        return pod;
    }
}
