using System.Net;
using System.Net.Sockets;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>The node itself, clients outside and pods as clients of Services, while kube-proxy's rules lead the same node port elsewhere.</summary>
[Trait("Feature", "services")]
public sealed class HostServiceTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>, IAsyncLifetime
{
    private const int NodePort = 30001, NodeServer = 9090;

    private HostServices _services = null!;

    public async Task InitializeAsync()
    {
        if (LabRequirements.Missing is not null)
            return;
        _services = new HostServices(lab);
        await _services.PrepareAsync();
    }

    public Task DisposeAsync() => Task.CompletedTask;

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_node_reaches_a_ClusterIP_wherever_the_endpoint_is(bool v6)
    {
        NeedsLab();
        foreach (var (endpoint, sees) in Endpoints(v6))
        {
            var identity = lab.Node1.Identity(v6).ToString();
            await _services.ServeAsync(Frontend(v6, endpoint));
            Assert.Equal(sees.Replace("CLIENT", identity, StringComparison.Ordinal),
                await LabTraffic.AskAsync(lab.Node1.Namespace, ClusterIp(v6), 80));
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_client_outside_reaches_a_node_port_wherever_the_endpoint_is(bool v6)
    {
        NeedsLab();
        foreach (var (endpoint, sees) in Endpoints(v6))
        {
            await _services.ServeAsync(Frontend(v6, endpoint));
            Assert.Equal(sees.Replace("CLIENT", Outside(v6), StringComparison.Ordinal), await LabTraffic.AskAsync(lab.Outside, Node(v6), NodePort));
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task With_the_policy_Local_servers_of_this_node_see_the_client_also_on_the_hosts_network(bool v6)
    {
        NeedsLab();
        foreach (var (server, name) in new[] { ((lab.Pod1B.Address(v6), 8080), "1B"), ((Node(v6), NodeServer), "host1") })
        {
            await _services.ServeAsync(Frontend(v6, server, (lab.Pod2A.Address(v6), 8080)) with { ExternalPolicy = TrafficPolicy.Local });
            for (var i = 0; i < 5; i++)
                Assert.Equal($"{name} {Outside(v6)}", await LabTraffic.AskAsync(lab.Outside, Node(v6), NodePort));
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task With_the_policy_Local_the_node_itself_reaches_the_servers_on_all_hosts(bool v6)
    {
        NeedsLab();
        var frontend = Frontend(v6, (Node(v6), NodeServer)) with { ExternalPolicy = TrafficPolicy.Local };
        ServiceEndpoint remote = new(IpAddress.Parse(v6 ? "fd00:30::2" : lab.Node2.Address), NodeServer, EndpointUse.Cluster);
        await _services.ServeAsync(frontend with { Endpoints = frontend.Endpoints.Add(remote) });
        var servers = new SortedSet<string>(StringComparer.Ordinal);
        for (var i = 0; i < 40 && servers.Count < 2; i++)
            servers.Add((await LabTraffic.AskAsync(lab.Node1.Namespace, Node(v6), NodePort))!.Split(' ')[0]);
        Assert.Equal(["host1", "host2"], servers);
    }

    [SkippableFact]
    public async Task Node_ports_are_open_at_localhost_only_with_the_option()
    {
        NeedsLab();
        const int Port = 30098;
        var node = lab.Node1.Namespace;
        var web = Frontend(false, (lab.Pod2A.V4, 8080)) with { NodePort = Port };
        await _services.ServeAsync(web);
        Assert.Null(await LabTraffic.AskAsync(node, "127.0.0.1", Port));

        _services.HasLocalhostPorts = true;
        node.Run("sysctl", "-qw", "net.ipv4.conf.fabt-gw.route_localnet=1");
        foreach (var (endpoint, sees) in Endpoints(v6: false))
        {
            await _services.ServeAsync(Frontend(false, endpoint) with { NodePort = Port });
            Assert.StartsWith(sees.Split(' ')[0], await LabTraffic.AskAsync(node, "127.0.0.1", Port), StringComparison.Ordinal);
        }
        using var server = LabTraffic.ServeDatagrams(lab.Pod2A.Namespace, IPAddress.Any, 7053, "2A");
        await _services.ServeAsync(Frontend(false, (lab.Pod2A.V4, 7053)) with { Protocol = PortRange.Udp, NodePort = Port });
        Assert.Equal($"2A {lab.Node1.Identity(false)}", await LabTraffic.AskDatagramAsync(node, "127.0.0.1", Port, bytes: 4000));
        await _services.ServeAsync(Frontend(false) with { Protocol = PortRange.Udp, NodePort = Port });
        Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(node, "127.0.0.1", Port));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Everybody_reaches_external_addresses_and_a_load_balancers_from_its_source_ranges(bool v6)
    {
        NeedsLab();
        var (external, balancer) = v6 ? ("2001:db8:9::9", "2001:db8:9::10") : ("192.0.2.9", "192.0.2.10");
        lab.Outside.Ip("route", "replace", v6 ? "2001:db8:9::/48" : "192.0.2.0/24", "via", Node(v6));
        var frontend = Frontend(v6, (lab.Pod1A.Address(v6), 8080)) with
        {
            Addresses =
            [
                new(IpAddress.Parse(ClusterIp(v6))), new(IpAddress.Parse(external), ServiceAddressKind.External),
                new(IpAddress.Parse(balancer), ServiceAddressKind.LoadBalancer),
            ],
        };
        await _services.ServeAsync(frontend);
        foreach (var address in new[] { external, balancer })
        {
            Assert.Equal($"1A {Outside(v6)}", await LabTraffic.AskAsync(lab.Outside, address, 80));
            Assert.Equal($"1A {lab.Node1.Identity(v6)}", await LabTraffic.AskAsync(lab.Node1.Namespace, address, 80));
            Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, address, 80));
        }

        await _services.ServeAsync(frontend with { SourceRanges = [Cidr.Parse(v6 ? "fd00:30::1/128" : "172.30.0.1/32")] });
        Assert.Equal($"1A {Outside(v6)}", await LabTraffic.AskAsync(lab.Outside, external, 80));
        Assert.Null(await LabTraffic.AskAsync(lab.Outside, balancer, 80, within: TimeSpan.FromSeconds(1)));
        Assert.Equal($"1A {lab.Node1.Identity(v6)}", await LabTraffic.AskAsync(lab.Node1.Namespace, balancer, 80));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_pod_reaches_its_nodes_port_under_its_own_address_and_itself_under_another(bool v6)
    {
        NeedsLab();
        await _services.ServeAsync(Frontend(v6, (lab.Pod1A.Address(v6), 8080)));
        Assert.Equal($"1A {lab.Pod1B.Address(v6)}", await LabTraffic.AskAsync(lab.Pod1B.Namespace, Node(v6), NodePort));
        Assert.Equal(v6 ? "1A 100::2" : "1A 169.254.1.2", await LabTraffic.AskAsync(lab.Pod1A.Namespace, Node(v6), NodePort));
        // Other ports are the node's own.
        Assert.StartsWith("host1 ", await LabTraffic.AskAsync(lab.Pod1B.Namespace, Node(v6), NodeServer), StringComparison.Ordinal);
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Without_endpoints_everybody_is_refused_at_once(bool v6)
    {
        NeedsLab();
        await _services.ServeAsync(Frontend(v6), Frontend(v6) with { Id = 70_000, Protocol = PortRange.Udp });
        foreach (var (client, address, port) in new[]
        {
            (lab.Node1.Namespace, ClusterIp(v6), 80), (lab.Node1.Namespace, Node(v6), NodePort), (lab.Outside, Node(v6), NodePort),
            (lab.Pod1A.Namespace, Node(v6), NodePort), (lab.Pod1A.Namespace, ClusterIp(v6), 80),
        })
        {
            using var socket = LabTraffic.Open(client, IPAddress.Parse(address).AddressFamily, SocketType.Stream);
            using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(20));
            var refused = await Assert.ThrowsAsync<SocketException>(async () => await socket.ConnectAsync(IPAddress.Parse(address), port, deadline.Token));
            Assert.Equal(SocketError.ConnectionRefused, refused.SocketErrorCode);
            Assert.Equal((client.Name, port, SocketError.ConnectionRefused), (client.Name, port, await LabTraffic.ProvokeAsync(client, address, port)));
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Datagrams_of_the_node_and_from_outside_are_answered_from_where_they_were_sent(bool v6)
    {
        NeedsLab();
        var any = v6 ? IPAddress.IPv6Any : IPAddress.Any;
        using var near = LabTraffic.ServeDatagrams(lab.Pod1A.Namespace, any, 7053, "1A");
        using var far = LabTraffic.ServeDatagrams(lab.Pod2A.Namespace, any, 7053, "2A");
        foreach (var (pod, name) in new[] { (lab.Pod1A, "1A"), (lab.Pod2A, "2A") })
        {
            await _services.ServeAsync(Frontend(v6, (pod.Address(v6), 7053)) with { Protocol = PortRange.Udp });
            Assert.Equal($"{name} {lab.Node1.Identity(v6)}", await LabTraffic.AskDatagramAsync(lab.Node1.Namespace, ClusterIp(v6), 80));
            Assert.Equal($"{name} {lab.Node1.Identity(v6)}", await LabTraffic.AskDatagramAsync(lab.Node1.Namespace, Node(v6), NodePort));
            Assert.Equal($"{name} {Outside(v6)}", await LabTraffic.AskDatagramAsync(lab.Outside, Node(v6), NodePort));
        }
    }

    [SkippableTheory]
    [Trait("Tier", "all")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Clients_outside_keep_their_endpoint_each_for_itself(bool v6)
    {
        NeedsLab();
        var others = Enumerable.Range(1, 12).Select(i => v6 ? $"fd00:30::f0{i:x}" : $"172.30.0.{200 + i}").ToArray();
        // Deprecated, so that no other test's client takes them by itself.
        foreach (var address in others)
            lab.Outside.Ip("address", "replace", $"{address}/{(v6 ? 64 : 24)}", "dev", "eth0", v6 ? "nodad" : "noprefixroute", "preferred_lft", "0");
        await _services.ServeAsync(Frontend(v6, (lab.Pod1A.Address(v6), 8080), (lab.Pod1B.Address(v6), 8080)) with { Id = 20, AffinitySeconds = 600 });
        var chosen = new HashSet<string>();
        foreach (var client in others)
        {
            var first = await LabTraffic.AskAsync(lab.Outside, Node(v6), NodePort, client);
            lab.Node1.Ovs.Appctl("revalidator/wait");
            Assert.EndsWith($" {client}", first, StringComparison.Ordinal);
            for (var i = 0; i < 4; i++)
                Assert.Equal(first, await LabTraffic.AskAsync(lab.Outside, Node(v6), NodePort, client));
            chosen.Add(first![..2]);
        }
        Assert.Equal(["1A", "1B"], chosen.Order(StringComparer.Ordinal));
    }

    [SkippableFact]
    public async Task Only_the_addresses_that_are_named_have_node_ports()
    {
        NeedsLab();
        lab.Node1.Namespace.Ip("address", "replace", "192.0.2.77/32", "dev", "lo");
        lab.Outside.Ip("route", "replace", "192.0.2.77/32", "via", lab.Node1.Address);
        _services.NodePortCidrs = [Cidr.Parse("192.0.2.0/24")];
        // One that kube-proxy's rules do not have.
        await _services.ServeAsync(Frontend(false, (lab.Pod1A.V4, 8080)) with { NodePort = 30099 });
        Assert.StartsWith("1A ", await LabTraffic.AskAsync(lab.Outside, "192.0.2.77", 30099), StringComparison.Ordinal);
        Assert.Null(await LabTraffic.AskAsync(lab.Outside, lab.Node1.Address, 30099));
    }

    /// <summary>A server in each place, and what it says. CLIENT stands for the address with which the client reaches pods.</summary>
    private ((string Address, int Port) Endpoint, string Sees)[] Endpoints(bool v6) =>
    [
        ((lab.Pod1A.Address(v6), 8080), "1A CLIENT"), ((lab.Pod2A.Address(v6), 8080), "2A CLIENT"),
        ((Node(v6), NodeServer), v6 ? "host1 100::3" : "host1 169.254.1.3"), ((v6 ? "fd00:30::2" : lab.Node2.Address, NodeServer), $"host2 {Node(v6)}"),
    ];

    private string Node(bool v6) => v6 ? "fd00:30::1" : lab.Node1.Address;

    private static string Outside(bool v6) => v6 ? "fd00:30::254" : PipelineLab.OutsideAddress;

    private static string ClusterIp(bool v6) => v6 ? "fd00:10:96::99" : "10.96.0.99";

    private ServiceFrontend Frontend(bool v6, params (string Address, int Port)[] endpoints) => new(1, "shop", "web", "", PortRange.Tcp, 80,
        [new ServiceAddress(IpAddress.Parse(ClusterIp(v6)))], NodePort,
        [
            .. endpoints.Select(e => new ServiceEndpoint(IpAddress.Parse(e.Address), (ushort)e.Port,
                e.Address == lab.Pod2A.Address(v6) ? EndpointUse.Cluster : EndpointUse.Cluster | EndpointUse.Local)).Order(),
        ]);

    private static void NeedsLab() => Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
}
