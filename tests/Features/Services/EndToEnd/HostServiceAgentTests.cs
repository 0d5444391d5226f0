using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>Two nodes whose agents serve everybody, and a machine beside them that knows nothing of Fabric.</summary>
public sealed class HostServiceLab() : KubernetesLab(2, isStore: false,
    ("pod-cidr-source", "kubernetes"), ("service-cidr", "10.96.0.0/12"), ("services", "all"))
{
    internal const string Web = "10.96.0.80", External = "192.0.2.9", Balancer = "192.0.2.10";

    internal const int PodPort = 8080, NodePort = 30080;

    /// <summary>The Service <see cref="Web"/>, port 80, with all sorts of addresses.</summary>
    internal void PutWeb(string protocol, string more, params IEnumerable<Pod> endpoints) => Server.Apply($$$"""
        apiVersion: v1
        kind: Service
        metadata: {name: web, namespace: default}
        spec:
          type: LoadBalancer
          clusterIP: {{{Web}}}
          clusterIPs: [{{{Web}}}]
          externalIPs: [{{{External}}}]
          ports: [{name: http, port: 80, nodePort: {{{NodePort}}}, protocol: {{{protocol}}}}]
          {{{more}}}
        status: {loadBalancer: {ingress: [{ip: {{{Balancer}}}}]}}
        ---
        apiVersion: discovery.k8s.io/v1
        kind: EndpointSlice
        metadata: {name: web, namespace: default, labels: {kubernetes.io/service-name: web}}
        addressType: IPv4
        endpoints: [{{{string.Join(", ", endpoints.Select(pod => $"{{addresses: [{pod.Address}], nodeName: {pod.Node.Lab.Name}}}"))}}}]
        ports: [{name: http, port: {{{PodPort}}}, protocol: {{{protocol}}}}]
        """);

    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
        ServiceLab.MakeOutside(Underlay);
        Underlay.Namespace.Ip("route", "replace", "192.0.2.0/24", "via", First.Lab.Address.ToString());
        foreach (var node in Nodes)
            node.Namespace.Ip("route", "replace", "default", "via", ServiceLab.Outside);
    }
}

/// <summary>Services of a Kubernetes API without kube-proxy, served by real agents.</summary>
[Trait("Feature", "services")]
public sealed class HostServiceAgentTests(HostServiceLab lab) : IClassFixture<HostServiceLab>
{
    private static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    private string FirstAddress => lab.First.Lab.Address.ToString();

    [SkippableFact]
    [Trait("Shard", "native")]
    public Task Everybody_reaches_a_Service_by_all_its_addresses() => lab.TestAsync(async () =>
    {
        using var near = await lab.First.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearServer = LabTraffic.Serve(near.Namespace, HostServiceLab.PodPort, "near");
        using var farServer = LabTraffic.Serve(far.Namespace, HostServiceLab.PodPort, "far");
        var identity = $"{Block(near)}.2";

        lab.PutWeb("TCP", "", near);
        await AnswersAsync($"near {ServiceLab.Outside}", HostServiceLab.NodePort, "a server of this node sees the client outside");
        Assert.Equal($"near {identity}", await LabTraffic.AskAsync(lab.First.Namespace, HostServiceLab.Web, 80));
        Assert.Equal($"near {identity}", await LabTraffic.AskAsync(lab.First.Namespace, FirstAddress, HostServiceLab.NodePort));
        foreach (var address in new[] { HostServiceLab.External, HostServiceLab.Balancer })
            Assert.Equal($"near {ServiceLab.Outside}", await AskAsync(address, 80));

        lab.PutWeb("TCP", "", far);
        await AnswersAsync($"far {ServiceLab.Outside}", HostServiceLab.NodePort, "a server of another node sees the client too");
        Assert.Equal($"far {identity}", await LabTraffic.AskAsync(lab.First.Namespace, HostServiceLab.Web, 80));
        Assert.Equal($"far {near.Address}", await LabTraffic.AskAsync(near.Namespace, FirstAddress, HostServiceLab.NodePort));

        lab.PutWeb("TCP", "externalTrafficPolicy: Local", near, far);
        await LabWait.UntilAsync(async () => await AskAsync(lab.Second.Lab.Address.ToString(), HostServiceLab.NodePort) == $"far {ServiceLab.Outside}",
            "with the policy Local, the other node's server sees the client too", Long);
        await AnswersAsync($"near {ServiceLab.Outside}", HostServiceLab.NodePort, "and each node leads to its own");

        lab.PutWeb("TCP", "");
        await LabWait.UntilAsync(() => IsRefusedAsync(FirstAddress, HostServiceLab.NodePort), "nobody serves, and the client learns of it at once", Long);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task What_somebody_deletes_comes_back_and_no_restart_of_the_agent_is_seen() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var far = await lab.Second.AddPodAsync();
        using var server = LabTraffic.Serve(far.Namespace, HostServiceLab.PodPort, "far");
        lab.PutWeb("TCP", "", far);
        await ServesAsync("the Service is served");

        node.Namespace.Ip("route", "delete", "10.96.0.0/12");
        node.Namespace.Run("nft", "flush", "chain", "inet", "fabric", "services");
        node.Ovs.Ofctl("-O", "OpenFlow15", "del-flows", "br-fabric", "table=84");
        await ServesAsync("routes, rules and flows are back");
        await FabricTool.UntilJournalledAsync(node, "default/web", far.Address);

        var restart = node.CrashAndRestartAsync();
        while (!restart.IsCompleted)
        {
            Assert.StartsWith("far ", await AskAsync(HostServiceLab.NodePort), StringComparison.Ordinal);
            Assert.StartsWith("far ", await LabTraffic.AskAsync(node.Namespace, HostServiceLab.Web, 80), StringComparison.Ordinal);
        }
        await restart;

        node.Ovs.KillVswitchd();
        node.Ovs.StartVswitchd();
        await ServesAsync("the Service is served again after a restart of Open vSwitch");

        async Task ServesAsync(string what) => await LabWait.UntilAsync(
            async () => await AskAsync(HostServiceLab.NodePort) is not null && await LabTraffic.AskAsync(node.Namespace, HostServiceLab.Web, 80) is not null,
            what, TimeSpan.FromSeconds(120));
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Verify_finds_a_Service_that_somebody_has_led_elsewhere() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var far = await lab.Second.AddPodAsync();
        lab.PutWeb("TCP", "externalTrafficPolicy: Local", far);
        await FabricTool.UntilJournalledAsync(node, "default/web", far.Address);
        await AgreesAsync();

        node.Agent!.Kill();
        try
        {
            var group = node.Ovs.Ofctl("-O", "OpenFlow15", "dump-groups", EndToEndNode.BridgeName).Split('\n', StringSplitOptions.TrimEntries)
                .Single(g => g.Contains($"{far.Address}:{HostServiceLab.PodPort}", StringComparison.Ordinal));
            node.Ovs.Ofctl("-O", "OpenFlow15", "mod-group", EndToEndNode.BridgeName, group.Replace(far.Address, "192.0.2.99", StringComparison.Ordinal));
            node.Namespace.Ip("route", "delete", "10.96.0.0/12");

            var found = (await FabricTool.RunAsync(node, "verify", "-o", "json")).MustEndWith(1).Json["differences"]!.AsArray();

            var changed = Assert.Single(found, d => $"{d!["what"]}: {d["subject"]}" == "group changed: Service default/web:http")!;
            Assert.Contains("192.0.2.99", $"{changed["found"]}", StringComparison.Ordinal);
            Assert.Equal("services-changed/1", $"{changed["because"]!["manifest"]}");
            Assert.Single(found, d => $"{d!["what"]}: {d["wanted"]}".StartsWith("route missing: 10.96.0.0/12", StringComparison.Ordinal));
        }
        finally
        {
            await node.StartAsync();
        }
        await AgreesAsync();

        Task AgreesAsync() => LabWait.UntilAsync(async () => (await FabricTool.RunAsync(node, "verify")).ExitCode == 0, "all is as it should be", Long);
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task While_Open_vSwitch_and_the_agent_restart_nobody_is_led_to_a_wrong_server() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        using var pod = await node.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var other = await node.AddPodAsync();
        using var server = LabTraffic.Serve(far.Namespace, HostServiceLab.PodPort, "far");
        using var wrong = LabTraffic.Serve(other.Namespace, HostServiceLab.PodPort, "wrong");
        using var wrongHost = LabTraffic.Serve(node.Namespace, HostServiceLab.PodPort, "wrong");
        lab.PutWeb("TCP", "", far);
        (LabNamespace At, string Address, int Port, string? Source)[] clients =
        [
            (pod.Namespace, HostServiceLab.Web, 80, null), (node.Namespace, HostServiceLab.Web, 80, null),
            (lab.Underlay.Namespace, FirstAddress, HostServiceLab.NodePort, ServiceLab.Outside),
        ];
        await LabWait.UntilAsync(() => AreServedAsync(), "all are served", Long);
        await FabricTool.UntilJournalledAsync(node, "default/web", far.Address);

        foreach (var withAgent in new[] { false, true })
        {
            node.Ovs.KillVswitchd();
            var restart = withAgent ? node.CrashAndRestartAsync() : Task.CompletedTask;
            node.Ovs.StartVswitchd();
            var served = 0;
            await LabWait.UntilAsync(async () => (served = await AreServedAsync() ? served + 1 : 0) == 5, "all are served again", Long);
            await restart;
        }

        async Task<bool> AreServedAsync()
        {
            var answers = await Task.WhenAll(
                clients.Select(c => LabTraffic.AskAsync(c.At, c.Address, c.Port, c.Source, within: TimeSpan.FromMilliseconds(500))));
            Assert.All(answers, answer => Assert.StartsWith("far ", answer ?? "far ", StringComparison.Ordinal));
            return answers.All(answer => answer is not null);
        }
    });

    [SkippableFact]
    public Task Datagrams_from_one_port_follow_the_endpoints_and_a_TCP_connection_outlives_its_own() => lab.TestAsync(async () =>
    {
        using var near = await lab.First.AddPodAsync();
        using var far = await lab.Second.AddPodAsync();
        using var nearServer = LabTraffic.ServeDatagrams(near.Namespace, IPAddress.IPv6Any, HostServiceLab.PodPort, "near");
        using var farServer = LabTraffic.ServeDatagrams(far.Namespace, IPAddress.IPv6Any, HostServiceLab.PodPort, "far");
        foreach (var (pod, name) in new[] { (near, "near "), (far, "far "), (near, "near ") })
        {
            lab.PutWeb("UDP", "", pod);
            await LabWait.UntilAsync(async () => (await LabTraffic.AskDatagramAsync(lab.Underlay.Namespace, FirstAddress, HostServiceLab.NodePort, 6053))
                ?.StartsWith(name, StringComparison.Ordinal) == true, $"{name}answers the client outside", Long);
            await LabWait.UntilAsync(async () => (await LabTraffic.AskDatagramAsync(lab.First.Namespace, HostServiceLab.Web, 80, 6054))
                ?.StartsWith(name, StringComparison.Ordinal) == true, $"{name}answers the node", Long);
        }

        using var listener = LabTraffic.Open(near.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        listener.Bind(new IPEndPoint(IPAddress.Any, HostServiceLab.PodPort));
        listener.Listen();
        lab.PutWeb("TCP", "", near);
        using var client = LabTraffic.Open(lab.Underlay.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        using var deadline = new CancellationTokenSource(Long);
        await LabWait.UntilAsync(async () => !await IsRefusedAsync(FirstAddress, HostServiceLab.NodePort), "the Service is served by TCP", Long);
        (await listener.AcceptAsync(deadline.Token)).Dispose();
        await client.ConnectAsync(IPAddress.Parse(FirstAddress), HostServiceLab.NodePort, deadline.Token);
        using var connection = await listener.AcceptAsync(deadline.Token);
        lab.PutWeb("TCP", "");
        await LabWait.UntilAsync(() => IsRefusedAsync(FirstAddress, HostServiceLab.NodePort), "new connections are refused", Long);
        await client.SendAsync("more"u8.ToArray(), deadline.Token);
        Assert.Equal(4, await connection.ReceiveAsync(new byte[10], deadline.Token));
        await connection.SendAsync("answer"u8.ToArray(), deadline.Token);
        Assert.Equal(6, await client.ReceiveAsync(new byte[10], deadline.Token));
    });

    [SkippableFact]
    [Trait("Tier", "all")]
    public Task Rules_of_kube_proxy_are_named_and_pods_leaves_the_host_to_it_also_after_a_crash() => lab.TestAsync(async () =>
    {
        var node = lab.Second;
        using var proxy = new LabKubeProxy(node.Lab, KubeProxyMode.Nftables);
        proxy.Program([new KubeProxyService("default/old:http", "10.96.0.81", 80, new KubeProxyEndpoint("10.244.9.9", 80, "gone"))]);
        await node.CrashAndRestartAsync();
        await LabWait.UntilAsync(async () => (await FabricTool.RunAsync(node, "services")).Stdout.Contains("nft delete table ip kube-proxy", StringComparison.Ordinal),
            "the command that removes them is named", Long);
        Assert.Contains("map services4", node.Namespace.Run("nft", "list", "table", "inet", "fabric"), StringComparison.Ordinal);

        node.Options["services"] = "pods";
        try
        {
            await node.CrashAndRestartAsync();
            await LabWait.UntilAsync(() => Task.FromResult(
                !node.Namespace.Run("nft", "list", "table", "inet", "fabric").Contains("services", StringComparison.Ordinal)
                && !node.Namespace.Ip("route", "show").Contains("10.96.0.0/12", StringComparison.Ordinal)
                && !node.Namespace.Ip("route", "show").Contains("169.254.1.0/24", StringComparison.Ordinal)),
                "the host has neither rules nor routes of Services", Long);
        }
        finally
        {
            node.Options["services"] = "all";
            await node.CrashAndRestartAsync();
        }
    });

    private static string Block(Pod pod) => pod.Address[..pod.Address.LastIndexOf('.')];

    private Task<string?> AskAsync(int port) => AskAsync(FirstAddress, port);

    /// <summary>What the machine outside is told. It has further addresses, for the API server.</summary>
    private Task<string?> AskAsync(string address, int port) => LabTraffic.AskAsync(lab.Underlay.Namespace, address, port, ServiceLab.Outside);

    private Task AnswersAsync(string answer, int port, string what) => LabWait.UntilAsync(async () => await AskAsync(port) == answer, what, Long);

    private async Task<bool> IsRefusedAsync(string address, int port)
    {
        using var socket = LabTraffic.Open(lab.Underlay.Namespace, AddressFamily.InterNetwork, SocketType.Stream);
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(5));
        try
        {
            await socket.ConnectAsync(IPAddress.Parse(address), port, deadline.Token);
            return false;
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return e is SocketException { SocketErrorCode: SocketError.ConnectionRefused };
        }
    }
}
