using Fabric.Cluster.Tests;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Ovs.OpenFlow;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.Node.Tests.Policies;

/// <summary>What the log says of packets that policies drop.</summary>
[Trait("Feature", "policies")]
public sealed class DropLogTests
{
    private const string Reason = "no rule of NetworkPolicy default/db allows it";

    private static readonly NodeName Peer = new("node-2");

    private static readonly NodeState State = PolicyStates.Of(PolicyStates.BridgeOf(PipelineExample.Network))
        .WithPod("db", 20, [IpAddress.Parse("10.244.1.20"), IpAddress.Parse("fd00:10:244:1::14")]).WithPod("web", 11, [IpAddress.Parse("10.244.1.11")])
        .With(new PoliciesChanged("a", [], [], [], [], [new PodPolicies("default", "db", null, false, true, true, [])
        {
            IngressPolicies = [new PolicyRef("NetworkPolicy", "default", "db")], EgressPolicies = [new PolicyRef("NetworkPolicy", "default", "db")],
            LogsDrops = true,
        }], [])) with
    {
        Tunnels = NodeState.Initial.Tunnels.Add(Peer, new TunnelEvent.TunnelOpened(Peer, "u", [IpAddress.Parse("172.30.0.2")], [Cidr.Parse("10.244.2.0/24")])),
    };

    [Fact]
    public void The_first_packet_is_named_at_once_and_the_others_are_counted() => Run(async (drops, lines, time) =>
    {
        for (var i = 0; i < 6; i++)
            drops.Enqueue(Dropped("10.244.1.11", "10.244.1.20", 5432));
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Equal($"dropped tcp/5432 from pod default/web to pod default/db, ingress: {Reason}", Assert.Single(lines));
        await Task.Delay(TimeSpan.FromMinutes(5), time);
        Assert.Equal($"{lines[0]} (5 more in 60 s)", Assert.Single(lines.Skip(1)));
        drops.Enqueue(Dropped("10.244.1.11", "10.244.1.20", 5432));
        await Task.Delay(TimeSpan.FromSeconds(1), time);
        Assert.Equal(lines[0], Assert.Single(lines.Skip(2)));
    });

    [Fact]
    public void A_copy_that_is_only_for_flow_records_is_not_logged() => Run(async (drops, lines, time) =>
    {
        drops.Enqueue(Dropped("10.244.1.20", "10.244.1.11", 80));
        await Task.Delay(TimeSpan.FromMinutes(5), time);
        Assert.Empty(lines);
    }, State.With(new PoliciesChanged("b", [], [], [], [], [new PodPolicies("default", "web", null, false, true, true, [])], [])));

    [Fact]
    public void Other_ends_have_their_names_as_far_as_somebody_knows_them() => Run(async (drops, lines, time) =>
    {
        foreach (var source in (string[])["10.244.2.7", "10.244.2.8", "10.244.2.9", "10.244.2.2", "172.30.0.2", "198.51.100.1"])
            drops.Enqueue(Dropped(source, "10.244.1.20", 80));
        drops.Enqueue(Dropped("fd00:10:244:1::14", "2001:db8::1", 53, PortRange.Udp, PipelineTable.EgressDefault));
        // Allowed by now, and no pod of this node any more.
        drops.Enqueue(Dropped("10.244.1.20", "10.244.1.11", 80));
        drops.Enqueue(Dropped("10.244.1.20", "10.244.1.99", 80));
        await Task.Delay(TimeSpan.FromSeconds(10), time);
        Assert.Equal(
        [
            $"dropped tcp/80 from 10.244.2.8 on node node-2 to pod default/db, ingress: {Reason}",
            $"dropped tcp/80 from 10.244.2.9 on node node-2 to pod default/db, ingress: {Reason}",
            $"dropped tcp/80 from 198.51.100.1 to pod default/db, ingress: {Reason}",
            $"dropped tcp/80 from node node-2 to pod default/db, ingress: {Reason}",
            $"dropped tcp/80 from node node-2 to pod default/db, ingress: {Reason}",
            $"dropped tcp/80 from pod shop/cart to pod default/db, ingress: {Reason}",
            $"dropped udp/53 from pod default/db to 2001:db8::1, egress: {Reason}",
        ], lines.Order(StringComparer.Ordinal));
    });

    [Fact]
    public void A_port_that_is_being_removed_no_longer_names_its_address()
    {
        var web = State.Ports.Values.Single(p => p.Request!.Pod!.Name == "web");
        var former = web with { Stage = PortStage.Releasing, Request = web.Request! with { Pod = new PodRef("default", "former", "") } };
        Run(async (drops, lines, time) =>
        {
            drops.Enqueue(Dropped("10.244.1.11", "10.244.1.20", 5432));
            await Task.Delay(TimeSpan.FromSeconds(1), time);
            Assert.Equal($"dropped tcp/5432 from pod default/web to pod default/db, ingress: {Reason}", Assert.Single(lines));
        }, State with { Ports = State.Ports.Add(AttachmentId.Parse("0/eth0"), former) });
    }

    [Fact]
    public void A_scan_of_all_ports_has_a_limited_number_of_lines() => Run(async (drops, lines, time) =>
    {
        for (var port = 1; port <= 10_000; port++)
        {
            drops.Enqueue(Dropped("10.244.1.11", "10.244.1.20", port));
            if (port % 100 == 0)
                await Task.Delay(TimeSpan.FromMilliseconds(1), time);
        }
        await Task.Delay(TimeSpan.FromSeconds(11), time);
        Assert.Equal(301, lines.Count);
        Assert.Equal("9700 more dropped packets are not logged, because too many different connections were dropped", lines[^1]);
    });

    private static void Run(Func<DropLog, List<string>, TimeProvider, Task> test, NodeState? state = null) => SimulatedLoop.Run(async time =>
    {
        var lines = new List<string>();
        var drops = new DropLog(() => state ?? State, time, new ListLogger<DropLog>(lines)) { FindRemotePod = FindAsync };
        using var end = new CancellationTokenSource();
        var running = drops.RunAsync(end.Token);
        await test(drops, lines, time);
        end.Cancel();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => running);

        async Task<string?> FindAsync(NodeName node, NetworkName? network, IpAddress address, CancellationToken cancellationToken)
        {
            Assert.Equal((Peer, null), (node, network));
            switch (address.ToString())
            {
                case "10.244.2.7":
                    return "shop/cart";
                case "10.244.2.8":
                    throw new IOException("its agent does not answer");
                default:
                    await Task.Delay(Timeout.InfiniteTimeSpan, time, cancellationToken);
                    return null;
            }
        }
    });

    private static PacketIn Dropped(string from, string to, int port, byte protocol = PortRange.Tcp, PipelineTable table = PipelineTable.IngressDefault)
    {
        var (source, destination) = (IpAddress.Parse(from), IpAddress.Parse(to));
        var match = source.IsV6
            ? Match.Any.With(OxmField.CtIpv6Src, source.Bits).With(OxmField.CtIpv6Dst, destination.Bits)
            : Match.Any.With(OxmField.CtNwSrc, source.Bits).With(OxmField.CtNwDst, destination.Bits);
        return new PacketIn((byte)table, 0, match.With(OxmField.CtNwProto, protocol).With(OxmField.CtTpDst, (UInt128)port)
            .Reg(RegisterLayout.Network, PipelineExample.Network.Vni.Value));
    }
}
