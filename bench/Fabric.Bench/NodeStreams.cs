using System.Net;
using System.Text.Json.Nodes;
using Fabric.Lab;

namespace Fabric.Bench;

/// <summary>Clusters of two nodes with real agents, and the rate of one TCP stream between their pods.</summary>
internal sealed class NodeStreams : IDisposable
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(5);

    private readonly Stack<IDisposable> _made = new();

    /// <summary>The pairs take turns.</summary>
    /// <returns>The median of each, in Gbit/s.</returns>
    public static double[] Measure(int rounds, params PodPair[] pairs)
    {
        // The first round warms up.
        var turns = Enumerable.Range(0, rounds + 1).Select(_ => Array.ConvertAll(pairs, pair => pair.Send())).ToList()[1..];
        return [.. pairs.Select((_, index) => turns.Select(turn => turn[index]).Order().ElementAt(rounds / 2))];
    }

    /// <param name="path">What <c>fabric mesh</c> says of the peer once the options are in effect.</param>
    public PodPair AddCluster(string path, params string[] options)
    {
        var first = Keep(new FabricNode(LabDatapath.Default, null, [.. options, "--remoting-address", "off"]));
        var second = Keep(first.AddPeer());
        var (server, client) = (PodOn(first), PodOn(second));
        var address = IPAddress.Parse($"{JsonNode.Parse(server.Ip("-json", "-4", "address", "show", "eth0"))![0]!["addr_info"]![0]!["local"]}");
        var pair = Keep(new PodPair([server, client], address));
        LabWait.Until(() => client.Pings($"{address}") && Shows(first, path) && Shows(second, path), "the pods reach each other", Long);
        return pair;
    }

    public void Dispose()
    {
        while (_made.TryPop(out var thing))
            thing.Dispose();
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

    private T Keep<T>(T thing)
        where T : IDisposable
    {
        _made.Push(thing);
        return thing;
    }
}
