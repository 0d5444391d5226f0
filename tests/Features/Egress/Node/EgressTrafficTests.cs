using System.Net;
using System.Net.Sockets;
using System.Text;
using Fabric.Egress;
using Fabric.Egress.Agent;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Node.Tests.Pipeline;

/// <summary>Pods leave the cluster under an address that one node has, and everything else stays as it is.</summary>
[Trait("Feature", "egress")]
public sealed class EgressTrafficTests(PipelineLab lab) : IClassFixture<PipelineLab>, IAsyncLifetime
{
    private readonly Egresses _egresses = new(lab);

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => LabRequirements.Missing is null ? _egresses.ClearAsync() : Task.CompletedTask;

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Selected_pods_of_every_node_leave_under_the_address_and_others_do_not(bool v6)
    {
        NeedsLab();
        await _egresses.SetAsync(lab.Node2, lab.Pod1A, lab.Pod2A);
        Assert.Equal($"outside {Fixed(v6)}", await AskOutsideAsync(lab.Pod1A, v6));
        Assert.Equal($"outside {Fixed(v6)}", await AskOutsideAsync(lab.Pod2A, v6));
        Assert.Equal($"outside {(v6 ? "fd00:30::1" : lab.Node1.Address)}", await AskOutsideAsync(lab.Pod1B, v6));
    }

    [SkippableTheory]
    [Trait("Tier", "all")]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Another_node_takes_over_and_nobody_cuts_off(bool v6)
    {
        NeedsLab();
        foreach (var holder in new[] { lab.Node2, lab.Node1, null, lab.Node1 })
        {
            await _egresses.SetAsync(holder, lab.Pod1A, lab.Pod2A);
            var expected = holder is null ? null : $"outside {Fixed(v6)}";
            Assert.Equal(expected, await AskOutsideAsync(lab.Pod1A, v6));
            Assert.Equal(expected, await AskOutsideAsync(lab.Pod2A, v6));
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_node_whose_flows_are_outdated_follows_a_redirect(bool v6)
    {
        NeedsLab();
        await _egresses.SetAsync(lab.Node2, lab.Pod1A);
        await lab.Node1.ChangeAsync([], [EgressFlows.ForLocalIp(lab.Node1.Parameters, Egresses.Number, v6, 21)]);
        await using var holder = await lab.Node2.ConnectAsync();
        await using var stale = await lab.Node1.ConnectAsync();

        await LabWait.UntilAsync(async () =>
        {
            await holder.SendPacketAsync(EgressRedirects.CreatePacket(lab.Node2.Parameters, lab.Node1.AsPeer, Egresses.Number, v6)!);
            if ((await LearnedAsync()).Count == 0)
                return false;
            // A cached flow from before the change would lead to the holder too.
            lab.Node1.Ovs.Appctl("revalidator/purge");
            return await AskOutsideAsync(lab.Pod1A, v6) == $"outside {Fixed(v6)}";
        }, "the pod leaves by the other node", TimeSpan.FromSeconds(60));
        lab.Node1.Ovs.Appctl("revalidator/purge");
        await lab.Node1.ChangeAsync(await LearnedAsync(), []);

        async Task<List<Flow>> LearnedAsync() =>
            [.. (await stale.DumpFlowsAsync(new FlowFilter { Table = (byte)EgressLayout.RedirectTable })).Where(EgressRedirects.IsLearned)];
    }

    [SkippableFact]
    public async Task A_redirect_over_an_IPv6_underlay_is_learned_with_both_tunnel_ends()
    {
        NeedsLab();
        var network = lab.Node1.Parameters with { LocalVteps = [Messages.IpAddress.Parse("fd00:30::1")], SetsTunnelSource = true };
        Flow[] flows = [.. EgressFlows.ForPeer(network, lab.Node2.AsPeer with { Vteps = [Messages.IpAddress.Parse("fd00:30::2")] })];
        await lab.Node1.ChangeAsync([], flows);
        try
        {
            await using var connection = await lab.Node1.ConnectAsync();
            var present = (await connection.DumpFlowsAsync(new FlowFilter { Table = 0 })).Select(flow => flow.ToString()).ToList();
            Assert.All(flows, flow => Assert.Contains(Flow.Parse(flow.ToString()).ToString(), present));

            lab.Node1.Ovs.Appctl("ofproto/trace", PipelineNode.Bridge, "in_port=1,tun_id=0xffc000,tun_ipv6_src=fd00:30::2,"
                + "tun_ipv6_dst=fd00:30::1,dl_type=0x88b5,dl_src=0a:fa:b0:e0:00:07,dl_dst=0a:fa:b0:00:86:dd", "-generate");
            var learned = Assert.Single(await connection.DumpFlowsAsync(new FlowFilter { Table = (byte)EgressLayout.RedirectTable }),
                flow => flow.Match.ToString() == "ipv6,reg10=0x7/0xfff");
            await lab.Node1.ChangeAsync([learned], []);
            Assert.Equal("set_field:0x4000/0x4000->reg0,set_field:fd00:30::1->tun_ipv6_src,set_field:fd00:30::2->tun_ipv6_dst", learned.Actions.ToString());
        }
        finally
        {
            await lab.Node1.ChangeAsync(flows, []);
        }
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Pods_Services_and_nodes_see_what_they_always_see(bool v6)
    {
        NeedsLab();
        await _egresses.SetAsync(lab.Node2, lab.Pod1A);
        var here = lab.Pod1A.Namespace;
        Assert.Equal($"1B {lab.Pod1A.Address(v6)}", await LabTraffic.AskAsync(here, lab.Pod1B.Address(v6), 8080));
        Assert.Equal($"2A {lab.Pod1A.Address(v6)}", await LabTraffic.AskAsync(here, lab.Pod2A.Address(v6), 8080));
        Assert.Equal($"2A {lab.Pod1A.Address(v6)}", await LabTraffic.AskAsync(here, v6 ? "fd00:10:96::3" : "10.96.0.3", 80));
        Assert.Equal($"host1 {lab.Pod1A.Address(v6)}", await LabTraffic.AskAsync(here, v6 ? "fd00:30::1" : lab.Node1.Address, 9090));
        Assert.Equal($"host2 {(v6 ? "fd00:30::1" : lab.Node1.Address)}", await LabTraffic.AskAsync(here, v6 ? "fd00:30::2" : lab.Node2.Address, 9090));
    }

    /// <summary>A sender that never stops would keep the translation of its first datagram for ever.</summary>
    [SkippableFact]
    public async Task A_connection_from_before_goes_on_under_no_other_address_than_the_new_one()
    {
        NeedsLab();
        using var server = LabTraffic.Open(lab.Outside, AddressFamily.InterNetwork, SocketType.Dgram);
        server.Bind(new IPEndPoint(IPAddress.Any, 7070));
        using var client = LabTraffic.Open(lab.Pod1A.Namespace, AddressFamily.InterNetwork, SocketType.Dgram);
        client.Bind(new IPEndPoint(IPAddress.Any, 7071));
        Assert.Equal($"first {lab.Node1.Address}", await SendAsync("first"));

        await _egresses.SetAsync(lab.Node1, lab.Pod1A);
        client.SendTo(Encoding.ASCII.GetBytes("second"), new IPEndPoint(IPAddress.Parse(PipelineLab.Internet4), 7070));
        // The host answers only after what came before it.
        Assert.StartsWith("host1 ", await LabTraffic.AskAsync(lab.Pod1A.Namespace, lab.Node1.Address, 9090), StringComparison.Ordinal);
        using (var host = NetworkNamespace.Open(lab.Node1.Namespace.NetnsPath))
        using (var connections = host.Run(HostConnections.Open))
            Assert.NotEqual(0, connections.ForgetInZones([(0, IPAddress.Parse(lab.Pod1A.V4))]));
        Assert.Equal($"third {Egresses.Address4}", await SendAsync("third"));

        async Task<string> SendAsync(string text)
        {
            client.SendTo(Encoding.ASCII.GetBytes(text), new IPEndPoint(IPAddress.Parse(PipelineLab.Internet4), 7070));
            using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(10));
            var buffer = new byte[100];
            var got = await server.ReceiveFromAsync(buffer, SocketFlags.None, new IPEndPoint(IPAddress.Any, 0), deadline.Token);
            return $"{Encoding.ASCII.GetString(buffer, 0, got.ReceivedBytes)} {((IPEndPoint)got.RemoteEndPoint).Address}";
        }
    }

    [SkippableFact]
    public async Task A_peers_pod_gets_nothing_to_the_own_addresses_of_the_node_that_has_the_egress_address()
    {
        NeedsLab();
        // One that no other node knows as a node's.
        lab.Node2.Namespace.Ip("address", "replace", "192.0.2.222/32", "dev", "lo");
        await _egresses.SetAsync(lab.Node2, lab.Pod1A);
        Assert.Null(await LabTraffic.AskAsync(lab.Pod1A.Namespace, "192.0.2.222", 9090, within: TimeSpan.FromSeconds(1)));
        Assert.NotNull(await LabTraffic.AskAsync(lab.Pod2A.Namespace, "192.0.2.222", 9090));
    }

    private static Task<string?> AskOutsideAsync(PipelinePod pod, bool v6) =>
        LabTraffic.AskAsync(pod.Namespace, v6 ? PipelineLab.Internet6 : PipelineLab.Internet4, 8080);

    private static string Fixed(bool v6) => v6 ? Egresses.Address6 : Egresses.Address4;

    private static void NeedsLab() => Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
}
