using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Lab;
using Fabric.VirtualIps;

namespace Fabric.EndToEnd;

/// <summary>Three nodes, and a machine beside them that knows nothing of Fabric. It finds a Service's address by ARP alone.</summary>
public sealed class FloatingAddressLab() : KubernetesLab(3, isStore: true,
    ("pod-cidr-source", "kubernetes"), ("service-cidr", "10.96.0.0/12"), ("services", "all"), ("remoting-address", ""))
{
    internal const string Address = "10.90.0.100";

    private Pod? _pod;
    private IDisposable? _server;

    /// <summary>The node whose kernel has the Service's address; null: none, or several at the moment.</summary>
    internal EndToEndNode? Holder => Nodes.Where(Holds).ToArray() is [var only] ? only : null;

    internal static bool Holds(EndToEndNode node) =>
        node.Namespace.Run("ip", "-o", "address", "show", "to", Address).Contains(Address, StringComparison.Ordinal);

    internal async Task<bool> IsServedAsync() =>
        (await LabTraffic.AskAsync(Underlay.Namespace, Address, 80, ServiceLab.Outside))?.StartsWith("shop ", StringComparison.Ordinal) == true;

    /// <summary>Takes a node's way to the API server, or gives it back. Everything else reaches the node.</summary>
    internal static void SetServerReached(EndToEndNode node, bool isReached)
    {
        if (isReached)
            node.Namespace.Run("nft", "delete table ip fabt-cut");
        else
        {
            node.Namespace.Run("nft", $"add table ip fabt-cut; add chain ip fabt-cut in {{ type filter hook input priority -300; }}; "
                + $"add rule ip fabt-cut in ip saddr {ServerAddress} drop");
        }
    }

    /// <summary>The MAC behind which the client outside has found the address.</summary>
    internal string SeenMac() => Underlay.Namespace.Run("ip", "neighbour", "show", Address).Split(' ') is [.., "lladdr", var mac, _] ? mac : "";

    protected override async Task PrepareAsync()
    {
        await base.PrepareAsync();
        ServiceLab.MakeOutside(Underlay);
        foreach (var node in Nodes)
            node.Namespace.Ip("route", "replace", "default", "via", ServiceLab.Outside);
        _pod = await RunPodAsync(First, await PutPodAsync(First, "shop"));
        _server = LabTraffic.Serve(_pod.Namespace, HostServiceLab.PodPort, "shop");
        Server.Apply($$$"""
            apiVersion: fabric.cni.dev/v1alpha1
            kind: AddressPool
            metadata: {name: public}
            spec: {addresses: [{{{Address}}}]}
            ---
            apiVersion: v1
            kind: Service
            metadata: {name: shop, namespace: default}
            spec:
              type: LoadBalancer
              clusterIP: 10.96.0.90
              clusterIPs: [10.96.0.90]
              ports: [{name: http, port: 80, nodePort: 30060, protocol: TCP}]
            ---
            apiVersion: discovery.k8s.io/v1
            kind: EndpointSlice
            metadata: {name: shop, namespace: default, labels: {kubernetes.io/service-name: shop}}
            addressType: IPv4
            endpoints: [{addresses: [{{{_pod.Address}}}], nodeName: {{{_pod.Node.Lab.Name}}}}]
            ports: [{name: http, port: {{{HostServiceLab.PodPort}}}, protocol: TCP}]
            """);
        // The first node has the server. What happens to holders of the address must not happen to it.
        Server.Apply($$$"""
            apiVersion: v1
            kind: Node
            metadata: {name: {{{First.Lab.Name}}}, labels: {node.kubernetes.io/exclude-from-external-load-balancers: ""}}
            """);
        await LabWait.UntilAsync(async () => Holder is { } holder && holder != First && await IsServedAsync(), "the client outside is answered",
            VirtualIpTests.Long);
    }

    protected override void Unprepare()
    {
        _server?.Dispose();
        _pod?.Dispose();
        base.Unprepare();
    }
}

/// <summary>A Service's address, whatever becomes of the node that answers for it.</summary>
[Trait("Feature", "load-balancer")]
[Trait("Tier", "all")]
public sealed class VirtualIpTests(FloatingAddressLab lab) : IClassFixture<FloatingAddressLab>
{
    internal static readonly TimeSpan Long = TimeSpan.FromSeconds(60);

    /// <summary>Each of two nodes has a LAN of its own, so the leader must ask at least one of them to probe.</summary>
    [SkippableFact]
    [Trait("Shard", "native")]
    public Task An_address_that_another_machine_has_is_skipped() => lab.TestAsync(async () =>
    {
        using var machine = LabNamespace.Create("printer");
        foreach (var number in (int[])[1, 2])
        {
            var (node, link, name) = (lab.Nodes[number], $"fabt-lan{number}", $"lan{number}");
            node.Namespace.Ip("link", "add", link, "up", "type", "veth", "peer", "name", link, "address", "02:00:00:00:00:77", "netns", machine.Name);
            node.Namespace.Ip("address", "add", $"10.91.{number}.1/24", "dev", link);
            machine.Run("sh", "-ec", $"ip link set {link} up; ip address add 10.91.{number}.10/24 dev {link}");
            PutPool(name, $"10.91.{number}.1");
            await LabWait.UntilAsync(async () => await ConditionAsync(name) is { Reason: "Overlaps" }, "the leader knows the link", Long);
            PutPool(name, $"10.91.{number}.10-10.91.{number}.11");
            lab.Server.Apply($$$"""
                {apiVersion: v1, kind: Service, metadata: {name: {{{name}}}, namespace: default},
                 spec: {type: LoadBalancer, clusterIP: 10.96.0.9{{{number}}}, clusterIPs: [10.96.0.9{{{number}}}],
                        ports: [{port: 80, nodePort: 3006{{{number}}} }]}}
                """);

            await LabWait.UntilAsync(async () => await AddressOfAsync(name) is not null, "the Service has an address", Long);

            Assert.Equal($"10.91.{number}.11", await AddressOfAsync(name));
            var owner = $"10.91.{number}.10 is in use by the machine with the MAC 02:00:00:00:00:77 (seen on {link} of node {node.Lab.Name})";
            await LabWait.UntilAsync(async () => (await ConditionAsync(name))?.Message?.Contains(owner, StringComparison.Ordinal) == true, owner, Long);
            await lab.Api.DeleteAsync(ServiceObject.Resource, "default", name, null, default);
            lab.Server.Delete("addresspools", name);
        }

        async Task<string?> AddressOfAsync(string service) =>
            (await lab.Api.GetAsync(ServiceObject.Resource, "default", service, default)).Status?.LoadBalancer?.Ingress is [var only] ? only.Ip : null;

        async Task<ObjectCondition?> ConditionAsync(string pool) =>
            (await lab.Api.GetAsync(AddressPoolObject.Resource, null, pool, default)).Status?.Conditions is [var ready] ? ready : null;

        void PutPool(string name, string addresses) => lab.Server.Apply(
            $$$"""{apiVersion: fabric.cni.dev/v1alpha1, kind: AddressPool, metadata: {name: {{{name}}} }, spec: {addresses: [{{{addresses}}}]}}""");
    });

    [SkippableFact]
    [Trait("Tier", "release")]
    public Task Another_node_answers_when_the_machine_dies() => lab.TestAsync(async () =>
    {
        var dead = await ReadyAsync();
        dead.Agent!.Kill();
        lab.Underlay.SetConnected(dead.Lab, connected: false);
        try
        {
            await LabWait.UntilAsync(() => lab.IsServedAsync(), "another node answers", Long);
            Assert.Contains("its machine has not answered node",
                (await FabricTool.RunAsync(lab.First, "events", "--kind", "observed")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        }
        finally
        {
            lab.Underlay.SetConnected(dead.Lab, connected: true);
            await dead.StartAsync();
        }
        Assert.NotEqual(dead, await HolderAsync());
        Assert.True(await lab.IsServedAsync());
    });

    [SkippableFact]
    public Task A_node_port_answers_at_the_nodes_address_and_not_at_the_virtual_IP() => lab.TestAsync(async () =>
    {
        var owner = await ReadyAsync();
        await LabWait.UntilAsync(async () => await lab.IsServedAsync() && await AskNodePortAsync(owner.Lab.Address.ToString()) is not null,
            "the Service and its node port answer", Long);
        Assert.Null(await AskNodePortAsync(FloatingAddressLab.Address));

        Task<string?> AskNodePortAsync(string address) => LabTraffic.AskAsync(lab.Underlay.Namespace, address, 30060, ServiceLab.Outside);
    });

    [SkippableFact]
    public Task A_policy_is_tested_by_the_connections_that_came_by_the_address() => lab.TestAsync(async () =>
    {
        var file = Path.Combine(lab.First.Ovs.Folder, "policy.yaml");
        await File.WriteAllTextAsync(file, """
            apiVersion: networking.k8s.io/v1
            kind: NetworkPolicy
            metadata: {name: nobody}
            spec: {podSelector: {}, policyTypes: [Ingress]}
            """);
        await LabWait.UntilAsync(async () => await lab.IsServedAsync()
            && (await FabricTool.RunAsync(lab.First, "what-if", "-f", file)).Stdout.Contains("no rule of NetworkPolicy default/nobody allows it",
                StringComparison.Ordinal), "the connection would be cut", Long);
    });

    [SkippableFact]
    public Task New_source_ranges_are_tested_by_the_address_that_each_client_dialled() => lab.TestAsync(async () =>
    {
        // The usual client also dials the node port.
        const string Client = "198.51.100.9";
        await ReadyAsync();
        lab.Underlay.Namespace.Ip("address", "replace", $"{Client}/32", "dev", "lo");
        var file = Path.Combine(lab.First.Ovs.Folder, "service.yaml");
        await File.WriteAllTextAsync(file, """
            apiVersion: v1
            kind: Service
            metadata: {name: shop, namespace: default}
            spec: {type: LoadBalancer, ports: [{name: http, port: 80}], loadBalancerSourceRanges: [203.0.113.0/24]}
            """);

        await LabWait.UntilAsync(async () => await LabTraffic.AskAsync(lab.Underlay.Namespace, FloatingAddressLab.Address, 80, Client) is not null
            && (await FabricTool.RunAsync(lab.First, "what-if", "-f", file)).ExitCode == 4, "the connection would be cut", Long);
    });

    [SkippableFact]
    public Task Another_node_answers_when_Open_vSwitch_dies() => lab.TestAsync(async () =>
    {
        var broken = await ReadyAsync();
        broken.Ovs.KillVswitchd();
        try
        {
            await LabWait.UntilAsync(async () => !FloatingAddressLab.Holds(broken) && await lab.IsServedAsync(), "only another node answers", Long);
        }
        finally
        {
            broken.Ovs.StartVswitchd();
        }
        Assert.NotEqual(broken, await HolderAsync());
    });

    [SkippableFact]
    public Task A_node_that_is_cut_off_lets_go_of_the_address_by_itself() => lab.TestAsync(async () =>
    {
        var lost = await ReadyAsync();
        lab.Underlay.SetConnected(lost.Lab, connected: false);
        try
        {
            await LabWait.UntilAsync(async () => !FloatingAddressLab.Holds(lost) && await lab.IsServedAsync(), "only another node answers", Long);
        }
        finally
        {
            lab.Underlay.SetConnected(lost.Lab, connected: true);
        }
        Assert.NotEqual(lost, await HolderAsync());
    });

    [SkippableFact]
    public Task A_node_that_has_lost_only_the_API_server_hears_from_other_agents_that_the_address_has_moved() => lab.TestAsync(async () =>
    {
        var lost = await ReadyAsync();
        FloatingAddressLab.SetServerReached(lost, isReached: false);
        try
        {
            (await FabricTool.RunAsync(lab.First, "node", "drain", lost.Lab.Name)).MustEndWith(0);
            await LabWait.UntilAsync(async () => lab.Holder is { } now && now != lost && await lab.IsServedAsync(), "only the other node answers", Long);
        }
        finally
        {
            FloatingAddressLab.SetServerReached(lost, isReached: true);
            (await FabricTool.RunAsync(lab.First, "node", "undrain", lost.Lab.Name)).MustEndWith(0);
        }
    });

    [SkippableFact]
    public Task A_restart_of_the_agent_moves_nothing_and_a_drain_moves_the_address() => lab.TestAsync(async () =>
    {
        var first = await ReadyAsync();
        var mac = lab.SeenMac();
        await first.CrashAndRestartAsync();
        Assert.True(await lab.IsServedAsync());
        Assert.Equal((first, mac), (await HolderAsync(), lab.SeenMac()));
        (await FabricTool.RunAsync(lab.First, "node", "drain", first.Lab.Name)).MustEndWith(0);
        await LabWait.UntilAsync(async () => lab.Holder is { } now && now != first && await lab.IsServedAsync(), "the other node answers", Long);
        (await FabricTool.RunAsync(lab.First, "node", "undrain", first.Lab.Name)).MustEndWith(0);
    });

    [SkippableFact]
    public Task The_command_tells_where_the_address_is_where_it_was_and_why() => lab.TestAsync(async () =>
    {
        const string Address = FloatingAddressLab.Address;
        var first = await ReadyAsync();
        await ToldAsync("addresses", first.Lab.Name);
        await FabricTool.UntilJournalledAsync(first, "default/shop", $":{HostServiceLab.PodPort}");
        var before = DateTimeOffset.UtcNow.ToString("O", CultureInfo.InvariantCulture);
        (await FabricTool.RunAsync(lab.First, "node", "drain", first.Lab.Name)).MustEndWith(0);
        await ToldAsync("addresses", $"node {first.Lab.Name} is no longer eligible: it is drained");
        var now = (await HolderAsync()).Lab.Name;
        Assert.NotEqual(first.Lab.Name, now);
        Assert.Contains($"{first.Lab.Name} may not announce: it is drained", await AskAsync("addresses"), StringComparison.Ordinal);

        Assert.Matches($@"{Address} +Service default/shop +{first.Lab.Name} ", await AskAsync("addresses", "--at", before));
        var why = await AskAsync("explain", "ip", Address);
        Assert.Contains($"{Address} belongs to Service default/shop, and node {now} announces it", why, StringComparison.Ordinal);
        Assert.Contains("address pool public has ", why, StringComparison.Ordinal);
        var trace = await AskAsync(
            ["trace", ServiceLab.Outside, Address, "--port", "80", .. lab.Nodes.SelectMany(n => new[] { "--journal", n.JournalPath })]);
        Assert.Contains($"node {now} announces {Address}: ", trace, StringComparison.Ordinal);
        Assert.Contains("✓ delivered to pod ", trace, StringComparison.Ordinal);
        await LabWait.UntilAsync(async () => (await lab.Api.ListAsync(EventObject.Resource, ObjectQuery.All, 1_000, null, null, default)).Items.Any(
            e => e.Reason == "FabricAddressPlaced" && e.Message.StartsWith($"node {now} announces {Address}: ", StringComparison.Ordinal)),
            "the Service has an Event about it", Long);
        (await FabricTool.RunAsync(lab.First, "node", "undrain", first.Lab.Name)).MustEndWith(0);
    });

    private async Task<string> AskAsync(params string[] question) => (await FabricTool.RunAsync(lab.First, question)).MustEndWith(0).Stdout;

    private Task ToldAsync(string question, string answer) => LabWait.UntilAsync(
        async () => (await FabricTool.RunAsync(lab.First, question)).Stdout.Contains(answer, StringComparison.Ordinal), $"fabric {question} says {answer}",
            Long);

    /// <summary>Waits until either node could take the address from the other. One that an earlier test has ended or drained returns after a while.</summary>
    /// <returns>The one that has it.</returns>
    private async Task<EndToEndNode> ReadyAsync()
    {
        // Only the first node stays left out.
        await LabWait.UntilAsync(async () => (await FabricTool.RunAsync(lab.First, "addresses")).Stdout.Split(" announce: ").Length == 2,
            "both other nodes can answer", Long);
        return await HolderAsync();
    }

    private async Task<EndToEndNode> HolderAsync()
    {
        // It may be on its way after another test, and for a moment two have it.
        EndToEndNode? holder = null;
        await LabWait.UntilAsync(() => Task.FromResult((holder = lab.Holder) is not null), "one node has the address", Long);
        return holder!;
    }
}
