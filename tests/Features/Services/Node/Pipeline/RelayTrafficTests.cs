using System.Net;
using System.Net.Sockets;
using System.Text;
using Fabric.Entities;
using Fabric.Lab;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>An external client of a pod on node 2, through either node, with Fabric's proxy and with rules like kube-proxy's.</summary>
[Trait("Feature", "services")]
public sealed class RelayTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>
{
    private const int NodePort = 30100, ServerPort = 7100;

    private static int s_sourcePort = 20_000;

    public static TheoryData<ServiceScope, bool> Cases { get; } = new()
    {
        { ServiceScope.Pods, false }, { ServiceScope.Pods, true }, { ServiceScope.All, false }, { ServiceScope.All, true },
    };

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    public async Task The_pod_sees_the_client_and_its_errors_return(ServiceScope scope, bool v6)
    {
        await ServeAsync(scope, v6);
        var (entry, expected) = (PlannedServices.AddressOf(lab.Node1, v6), $"2A {Outside(v6)}");

        Assert.Equal(SocketError.ConnectionRefused, await LabTraffic.ProvokeAsync(lab.Outside, entry, NodePort));
        using var streams = LabTraffic.Serve(lab.Pod2A.Namespace, ServerPort, "2A");
        using var datagrams = LabTraffic.ServeDatagrams(lab.Pod2A.Namespace, v6 ? IPAddress.IPv6Any : IPAddress.Any, ServerPort, "2A");
        Assert.Equal(expected, await LabTraffic.AskAsync(lab.Outside, entry, NodePort));
        Assert.Equal(expected, await LabTraffic.AskDatagramAsync(lab.Outside, entry, NodePort));
        // Over IPv6, the first one discovers the tunnel's MTU.
        await LabWait.UntilAsync(
            async () => await LabTraffic.AskDatagramAsync(lab.Outside, entry, NodePort, bytes: 4000) == expected, "fragments are answered");
    }

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    [Trait("Tier", "release")]
    public async Task One_source_port_at_two_entry_nodes_makes_two_connections(ServiceScope scope, bool v6)
    {
        await ServeAsync(scope, v6);
        using var listener = Listen(v6);
        foreach (var (firstEntry, secondEntry) in new[] { (lab.Node1, lab.Node2), (lab.Node2, lab.Node1) })
        {
            var port = Interlocked.Increment(ref s_sourcePort);
            using var first = await Connection.OpenAsync(lab, listener, firstEntry, v6, port);
            using var second = await Connection.OpenAsync(lab, listener, secondEntry, v6, port);

            Assert.Equal((Outside(v6), Outside(v6)), (first.SeenClient, second.SeenClient));
            await first.MustTalkAsync();
            await second.MustTalkAsync();
            await first.MustTalkAsync();
            first.Dispose();
            await second.MustTalkAsync();
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    [Trait("Tier", "release")]
    public async Task One_datagram_socket_gets_each_answer_from_the_node_that_it_asked(ServiceScope scope, bool v6)
    {
        await ServeAsync(scope, v6);
        using var server = LabTraffic.ServeDatagrams(lab.Pod2A.Namespace, v6 ? IPAddress.IPv6Any : IPAddress.Any, ServerPort, "2A");
        foreach (var entries in new[] { new[] { lab.Node1, lab.Node2 }, [lab.Node2, lab.Node1] })
        {
            var port = Interlocked.Increment(ref s_sourcePort);
            foreach (var entry in entries.Concat(entries))
                Assert.Equal($"2A {Outside(v6)}", await LabTraffic.AskDatagramAsync(lab.Outside, PlannedServices.AddressOf(entry, v6), NodePort, port));
        }
    }

    [SkippableTheory]
    [MemberData(nameof(Cases))]
    [Trait("Tier", "release")]
    public async Task A_client_is_masqueraded_towards_the_last_release_and_its_connection_survives_the_upgrade(ServiceScope scope, bool v6)
    {
        await ServeAsync(scope, v6, isPeerUpgraded: false);
        using var listener = Listen(v6);
        using var before = await Connection.OpenAsync(lab, listener, lab.Node1, v6, sourcePort: 0);
        Assert.Equal($"{lab.Node1.Parameters.Gateway!.PodCidrs.Single(cidr => cidr.IsV6 == v6).At(1)}", before.SeenClient);

        await ServeAsync(scope, v6);
        using var after = await Connection.OpenAsync(lab, listener, lab.Node1, v6, sourcePort: 0);

        Assert.Equal(Outside(v6), after.SeenClient);
        await before.MustTalkAsync();
    }

    [SkippableTheory]
    [InlineData("198.51.100.9", "10.244.2.11", true)]
    [InlineData("10.244.1.11", "10.244.2.11", false)]
    [InlineData("198.51.100.9", "10.244.2.1", false)]
    [InlineData("198.51.100.9", "172.30.0.254", false)]
    public async Task A_relayed_packet_reaches_only_a_local_pod_and_only_from_outside(string source, string target, bool passes)
    {
        await ServeAsync(ServiceScope.Pods, v6: false);
        var trace = lab.Node2.Ovs.Appctl("ofproto/trace", PipelineNode.Bridge,
            $"in_port=1,tun_id=7000,tun_src={lab.Node1.Address},tun_dst={lab.Node2.Address},dl_src={VirtualMac.RelayMarker},udp,nw_src={source},nw_dst={target},nw_ttl=9");

        Assert.Equal(passes, trace.Contains("output:NXM_NX_REG1[]", StringComparison.Ordinal));
    }

    private static string Outside(bool v6) => v6 ? "fd00:30::254" : PipelineLab.OutsideAddress;

    private Socket Listen(bool v6)
    {
        var listener = LabTraffic.Open(lab.Pod2A.Namespace, v6 ? AddressFamily.InterNetworkV6 : AddressFamily.InterNetwork, SocketType.Stream);
        listener.Bind(new IPEndPoint(IPAddress.Parse(lab.Pod2A.Address(v6)), ServerPort));
        listener.Listen();
        return listener;
    }

    private async Task ServeAsync(ServiceScope scope, bool v6, bool isPeerUpgraded = true)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var tcp = new ServiceFrontend(1, "shop", "web", "", PortRange.Tcp, 80, [ServiceAddress.Parse(v6 ? "fd00:10:96::99" : "10.96.0.99")], NodePort,
            [new ServiceEndpoint(IpAddress.Parse(lab.Pod2A.Address(v6)), ServerPort)]);
        foreach (var (node, peer) in new[] { (lab.Node1, lab.Node2), (lab.Node2, lab.Node1) })
        {
            HostServices.RouteToBridge(node);
            node.Namespace.Run(["nft", "-f", "-"], null, $$"""
                table inet proxy
                delete table inet proxy
                table inet proxy {
                    chain in {
                        type nat hook prerouting priority dstnat;
                        meta l4proto { tcp, udp } th dport {{NodePort}} meta mark set 0x4000 dnat ip to {{lab.Pod2A.V4}}:{{ServerPort}}
                        meta l4proto { tcp, udp } th dport {{NodePort}} meta mark set 0x4000 dnat ip6 to [{{lab.Pod2A.V6}}]:{{ServerPort}}
                    }
                    chain out { type nat hook postrouting priority srcnat; meta mark 0x4000 masquerade fully-random; }
                }
                """);
            await new PlannedServices(node, peer) { Scope = scope, PeerHostPorts = isPeerUpgraded ? [] : null }
                .ApplyAsync([tcp, tcp with { Id = 2, Protocol = PortRange.Udp }]);
        }
    }

    /// <summary>Both ends of a TCP connection from the external client to the pod.</summary>
    private sealed class Connection(Socket client, Socket server) : IDisposable
    {
        private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(20);

        public string SeenClient { get; } = $"{((IPEndPoint)server.RemoteEndPoint!).Address}";

        public static async Task<Connection> OpenAsync(PipelineLab lab, Socket listener, PipelineNode entry, bool v6, int sourcePort)
        {
            using var deadline = new CancellationTokenSource(s_timeout);
            var client = LabTraffic.Open(lab.Outside, listener.AddressFamily, SocketType.Stream);
            client.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, true);
            client.Bind(new IPEndPoint(IPAddress.Parse(Outside(v6)), sourcePort));
            await client.ConnectAsync(IPAddress.Parse(PlannedServices.AddressOf(entry, v6)), NodePort, deadline.Token);
            return new Connection(client, await listener.AcceptAsync(deadline.Token));
        }

        public async Task MustTalkAsync()
        {
            using var deadline = new CancellationTokenSource(s_timeout);
            var buffer = new byte[16];
            foreach (var (from, to, text) in new[] { (client, server, "ping"), (server, client, "pong") })
            {
                await from.SendAsync(Encoding.ASCII.GetBytes(text), deadline.Token);
                Assert.Equal(text, Encoding.ASCII.GetString(buffer, 0, await to.ReceiveAsync(buffer, deadline.Token)));
            }
        }

        public void Dispose()
        {
            client.Dispose();
            server.Dispose();
        }
    }
}
