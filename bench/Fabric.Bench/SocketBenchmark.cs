using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Linux;

namespace Fabric.Bench;

/// <summary>What reading the pods' sockets costs: on a full node whose pods are all active, and at the highest rate of new connections.</summary>
/// <remarks>One agent is restarted with and without it, because a subscription to closed sockets would slow down a second node of this machine too.</remarks>
internal static class SocketBenchmark
{
    private const string Option = "--flow-records-sockets";
    private const int Port = 80, KeptConnections = 4, RequestsPerSecond = 100, NewConnectionsPerSecond = 25;

    private static readonly int s_pods = Scale.Of(250, 4), s_warmUpSeconds = Scale.Of(20, 1), s_rateSeconds = Scale.Of(5, 1);

    public static Task RunAsync(Results results, int seconds)
    {
        using var node = new FabricNode(LabDatapath.Default, null, "--remoting-address", "off");
        node.StartAgent();
        MeasureRate(results, node, rounds: Math.Max(1, seconds / 10));
        MeasureFullNode(results, node, seconds);
        return Task.CompletedTask;
    }

    private static void MeasureRate(Results results, FabricNode node, int rounds)
    {
        using var pair = TrafficBenchmark.PairOn(node);
        var turns = Enumerable.Range(0, rounds).Select(_ => (Off: Turn("off"), On: Turn("on"))).ToList();
        results.Add(new ResultRow("new connections between two pods", "/s", turns.Average(turn => turn.On), null, turns.Average(turn => turn.Off),
            $"{Option} off", 0.98, GoalIsFloor: true));

        double Turn(string option)
        {
            Restart(node, option);
            var rate = Enumerable.Range(0, 2 + s_rateSeconds).Select(_ => pair.Connect()).ToList().Skip(2).Average();
            Results.Progress($"  {option}: {rate:0} connections a second");
            return rate;
        }
    }

    private static void MeasureFullNode(Results results, FabricNode node, int seconds)
    {
        var server = IPAddress.Parse("198.19.255.200");
        node.Underlay.Namespace.Ip("address", "add", $"{server}/24", "dev", LabUnderlay.Device);
        using var outside = NetworkNamespace.Open(node.Underlay.Namespace.NetnsPath);
        using var listener = outside.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        listener.Bind(new IPEndPoint(server, Port));
        listener.Listen();
        using var namespaces = new PodNamespaces();
        var pods = Enumerable.Range(0, s_pods).Select(number =>
        {
            var pod = namespaces.Take();
            node.Cni.Add($"pod-{number}", pod);
            return NetworkNamespace.Open(pod.NetnsPath).LeaveMount();
        }).ToList();
        var kept = Enumerable.Range(0, KeptConnections).SelectMany(_ => pods).Select(pod => Connect(pod, listener)).ToList();

        var (off, on) = (Measure("off"), Measure("on"));
        results.Add(new ResultRow($"the agent with {s_pods} active pods", "% of a core", on.Share, null, off.Share, $"{Option} off", null));
        results.Add(new ResultRow("  added", "% of a core", on.Share - off.Share, null, null, "", 0.35));
        results.Add(new ResultRow("  added resident memory", "MiB", (on.Bytes - off.Bytes) / 1048576.0, null, null, "", 10));
        kept.ForEach(Close);
        pods.ForEach(pod => pod.Dispose());

        (double Share, long Bytes) Measure(string option)
        {
            Restart(node, option);
            Call(pods, kept, listener, s_warmUpSeconds);
            var before = node.Agent.ProcessorTime;
            Call(pods, kept, listener, seconds);
            return ((node.Agent.ProcessorTime - before).TotalSeconds * 100 / seconds, node.Agent.ResidentBytes);
        }
    }

    private static void Call(List<NetworkNamespace> pods, List<(Socket Client, Socket Server)> kept, Socket listener, int seconds)
    {
        var began = Stopwatch.GetTimestamp();
        for (var request = 0; request < seconds * RequestsPerSecond; request++)
        {
            while (Stopwatch.GetElapsedTime(began).TotalSeconds * RequestsPerSecond < request)
                Thread.Sleep(1);
            Exchange(kept[request % kept.Count]);
            if (request % (RequestsPerSecond / NewConnectionsPerSecond) != 0)
                continue;
            var connection = Connect(pods[request * NewConnectionsPerSecond / RequestsPerSecond % pods.Count], listener);
            Exchange(connection);
            Close(connection);
        }
    }

    private static (Socket Client, Socket Server) Connect(NetworkNamespace pod, Socket listener)
    {
        var client = pod.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        client.Connect(listener.LocalEndPoint!);
        return (client, listener.Accept());
    }

    private static void Exchange((Socket Client, Socket Server) connection)
    {
        var message = new byte[100];
        connection.Client.Send(message);
        connection.Server.Receive(message);
        connection.Server.Send(message);
        connection.Client.Receive(message);
    }

    private static void Close((Socket Client, Socket Server) connection)
    {
        connection.Client.Dispose();
        connection.Server.Dispose();
    }

    private static void Restart(FabricNode node, string option)
    {
        node.KillAgent();
        node.Options.AddRange([Option, option]);
        node.StartAgent();
    }
}
