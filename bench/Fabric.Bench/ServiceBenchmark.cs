using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Fabric.KubernetesApi;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Bench;

/// <summary>
/// 10,000 Services with 100,000 endpoints, served by an agent that reads them from an API server of this process: its start, its memory, one endpoint that
/// changes, and the first packet of a connection. Beside it, the same change of kube-proxy's rules by nft.
/// </summary>
internal static class ServiceBenchmark
{
    private const int Endpoints = 10, ServerPort = 8080;

    private static readonly int Services = Scale.Of(10_000, 100);

    private const int ProxyEvery = 20;

    private static readonly TimeSpan Within = TimeSpan.FromMinutes(2), Settled = Scale.Seconds(25);

    public static async Task RunAsync(Results results, int rounds)
    {
        var empty = await RunAsync(0, async (node, _) =>
        {
            await ReadAsync(node, 0);
            return await SettleAsync(node);
        });
        await RunAsync(Services, async (node, services) =>
        {
            results.Add(new ResultRow($"{Services:n0} Services, from the agent's start until all are in OVS", "s",
                (await ReadAsync(node, Services)).TotalSeconds, null, null, "", 5));
            await ChangeAsync(results, node, services, rounds * 5);
            results.Add(new ResultRow("  memory for them", "MiB", (await SettleAsync(node) - empty) / 1048576.0, null, null, "", 60));
            Connect(results, node, services, rounds * 50);
            return 0;
        });
    }

    /// <summary>Runs an agent in a cluster with so many Services.</summary>
    internal static async Task<long> RunAsync(int count, Func<FabricNode, MadeUpServices, Task<long>> run, LabDatapath? datapath = null)
    {
        var state = ApiState.Start(TimeProvider.System, tracksOwners: false);
        // Its zone decides which endpoints are near, so the agent waits for it.
        state.Create(state.Find("", "v1", "nodes")!, null, new JsonObject { ["metadata"] = new JsonObject { ["name"] = "bench" } }, WriteOptions.None);
        var services = new MadeUpServices(state, count, Endpoints);
        services.Make();
        await using var server = await ApiServer.StartAsync(state, ApiServerOptions.Plain, TimeProvider.System);
        var folder = Directory.CreateTempSubdirectory("fab-t-bench-");
        try
        {
            var kubeconfig = Path.Combine(folder.FullName, "kubeconfig");
            await File.WriteAllTextAsync(kubeconfig, Kubeconfig.Of(server, "any"));
            using var node = new FabricNode(datapath ?? LabDatapath.Userspace, null, "--kubernetes", kubeconfig, "--services", "pods", "--network-policy", "off");
            var port = new Uri(server.Url).Port;
            await using var way = new LabRelay(node.Node.Namespace, IPAddress.Loopback, port, port);
            return await run(node, services);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    /// <summary>Starts the agent, and waits until Open vSwitch has a group for each Service.</summary>
    private static async Task<TimeSpan> ReadAsync(FabricNode node, int count)
    {
        node.StartAgent();
        await using var bridge = await ConnectAsync(node);
        while (count > 0 && (await bridge.DumpGroupAsync((uint)count) is null || (await bridge.DumpGroupsAsync()).Count < count))
        {
            Check(node, node.Agent.StartedAt);
            await Task.Delay(10);
        }
        return Stopwatch.GetElapsedTime(node.Agent.StartedAt);
    }

    /// <summary>What an agent has in memory that knows all from its journal, once it has given back what only its start has needed.</summary>
    private static async Task<long> SettleAsync(FabricNode node)
    {
        node.KillAgent();
        node.StartAgent();
        await Task.Delay(Settled);
        return node.Agent.ResidentBytes;
    }

    private static async Task ChangeAsync(Results results, FabricNode node, MadeUpServices services, int rounds)
    {
        await using var bridge = await ConnectAsync(node);
        // In a namespace of its own: an agent looks at its node's rules whenever they change.
        using var elsewhere = LabNamespace.Create("proxy");
        using var proxy = LabKubeProxy.Missing(KubeProxyMode.Nftables) is null
            ? new LabKubeProxy(elsewhere, "bench", "10.90.0.1", KubeProxyMode.Nftables) : null;
        proxy?.Program([]);
        foreach (var portion in services.Rules().Chunk(500))
            proxy?.Add(portion);
        var groups = (await bridge.DumpGroupsAsync()).ToDictionary(g => AnyEndpointOf(g), g => g.Id);
        Samples mine = new(), theirs = new();
        for (var round = -5; round < rounds; round++)
        {
            var start = Stopwatch.GetTimestamp();
            var changed = services.Change(round + 5);
            var (first, second) = (IpAddress.Parse(changed.Endpoints[0].Address), IpAddress.Parse(changed.Endpoints[1].Address));
            while (!Has(await bridge.DumpGroupAsync(groups[second]), first))
                Check(node, start);
            if (round >= 0)
                mine.Add(start);
            // It takes seconds.
            if (proxy is null || round < 0 || round % ProxyEvery != 0)
                continue;
            start = Stopwatch.GetTimestamp();
            proxy.Change(changed);
            theirs.Add(start);
        }
        var measure = $"  one changed endpoint of {Services * Endpoints:n0}, until it is in OVS";
        results.Add(new ResultRow(measure, "ms", mine.Median.TotalMilliseconds, mine.P99.TotalMilliseconds,
            proxy is null ? null : theirs.Median.TotalMilliseconds, "the same change of kube-proxy's rules in nftables mode, by nft alone", null));
        results.Add(new ResultRow("    its p99", "ms", mine.P99.TotalMilliseconds, null, null, "", 20));
    }

    /// <summary>An endpoint that no change takes away names the group of its Service.</summary>
    private static IpAddress AnyEndpointOf(GroupDescription group) => TargetsOf(group).ElementAt(1);

    private static bool Has(GroupDescription? group, IpAddress endpoint) => group is not null && TargetsOf(group).Contains(endpoint);

    private static IEnumerable<IpAddress> TargetsOf(GroupDescription group) =>
        group.Buckets.SelectMany(bucket => bucket.Actions).OfType<CtAction>().SelectMany(ct => ct.Actions).OfType<NatAction>()
            .Where(nat => nat.Min is not null).Select(nat => IpAddress.Parse($"{nat.Min}"));

    /// <summary>Opens connections to a pod, and to a Service with that pod alone, in turns.</summary>
    private static void Connect(Results results, FabricNode node, MadeUpServices services, int rounds)
    {
        using var pods = new PodNamespaces();
        var (client, server) = (pods.Take(), pods.Take());
        node.Cni.Add("client", client);
        node.Cni.Add("server", server);
        var address = server.Ip("-4", "-o", "address", "show", "dev", "eth0").Split(' ', StringSplitOptions.RemoveEmptyEntries)[3].Split('/')[0];
        var service = new IPEndPoint(IPAddress.Parse(services.Make(Services, address)), 80);
        var pod = new IPEndPoint(IPAddress.Parse(address), ServerPort);
        using var inside = NetworkNamespace.Open(server.NetnsPath);
        using var listener = inside.Run(() => new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp));
        listener.Bind(pod);
        listener.Listen(1024);
        using var from = NetworkNamespace.Open(client.NetnsPath);
        var began = Stopwatch.GetTimestamp();
        while (Open(service) is null)
            Check(node, began);
        Samples byService = new(), toPod = new();
        for (var round = 0; round < rounds; round++)
        {
            byService.Add(Open(service) ?? throw new InvalidOperationException("the Service refuses connections"));
            toPod.Add(Open(pod) ?? throw new InvalidOperationException("the pod refuses connections"));
        }
        results.Add(ResultRow.Times("  a new connection through a Service", byService, toPod, "to the pod itself", 1.3));

        // Until the answer to the first packet.
        TimeSpan? Open(IPEndPoint to) => from.Run<TimeSpan?>(() =>
        {
            using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { LingerState = new LingerOption(true, 0) };
            var start = Stopwatch.GetTimestamp();
            try
            {
                socket.Connect(to);
            }
            catch (SocketException)
            {
                return null;
            }
            var took = Stopwatch.GetElapsedTime(start);
            listener.Accept().Dispose();
            return took;
        });
    }

    private static Task<OpenFlowConnection> ConnectAsync(FabricNode node) =>
        OpenFlowConnection.ConnectAsync($"unix:{node.Node.Ovs.RunFolder}/br-fabric.mgmt", TimeProvider.System);

    private static void Check(FabricNode node, long since)
    {
        node.ThrowIfAgentEnded();
        if (Stopwatch.GetElapsedTime(since) > Within)
            throw new InvalidOperationException($"nothing has changed for {Within.TotalMinutes:0} minutes: see the agent's log");
    }
}
