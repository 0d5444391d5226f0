using System.Text.Json.Nodes;
using Fabric.Diagnosis;
using Fabric.FlowRecords;
using Fabric.History.Tests.Traffic;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Cli.Tests;

/// <summary>What the nodes' links, addresses, routes, neighbors and firewalls explain, and what they don't.</summary>
[Trait("Feature", "diagnosis")]
public sealed class HostIncidentTests : WorkloadIncidentTestBase
{
    private static readonly TrafficEnd s_server = Flows.External("203.0.113.7");
    private static readonly IpAddress s_router = IpAddress.Parse("192.0.2.254");
    private static readonly Cidr s_everything = Cidr.Parse("0.0.0.0/0");

    private TrafficFlow Outbound => Flow with { Target = s_server };

    [Theory]
    [InlineData(HostChangeKind.LinkDown, 2, "0.0.0.0/0", "linkDown")]
    [InlineData(HostChangeKind.LinkDown, 2, "172.17.0.0/16", null)]
    [InlineData(HostChangeKind.LinkDown, 200, "0.0.0.0/0", null)]
    [InlineData(HostChangeKind.RouteAdded, 2, "203.0.113.0/24", "routeChange")]
    [InlineData(HostChangeKind.RouteAdded, 2, "198.51.100.0/24", null)]
    [InlineData(HostChangeKind.NeighborMoved, 2, "0.0.0.0/0", "neighborMoved")]
    [InlineData(HostChangeKind.MtuChanged, 2, "0.0.0.0/0", null)]
    public async Task A_change_explains_a_failure_only_if_it_is_on_the_way_and_came_just_before(HostChangeKind kind, int seconds, string prefix,
        string? explanation)
    {
        Record(TrafficOutcome.Established, 3, Outbound);
        PassMinutes(1);
        await ChangeAsync(new HostChange(Clock.Now, kind, "eth0") { Prefixes = [Cidr.Parse(prefix)], Address = s_router, Mac = new MacAddress(2) });
        Clock.Pass(TimeSpan.FromSeconds(seconds));
        await FailAsync(TrafficOutcome.Unanswered);

        var incident = await FindIncidentAsync();

        Assert.Equal(explanation, (string?)incident["explanation"]);
        Assert.True(explanation is not null || incident["likelyCause"] is null, $"{incident}");
    }

    [Fact]
    public async Task A_route_with_which_the_connections_began_to_work_is_not_their_fault()
    {
        PassMinutes(1);
        await ChangeAsync(new HostChange(Clock.Now, HostChangeKind.RouteAdded, "eth0") { Prefixes = [Cidr.Parse("203.0.113.0/24")] });
        Clock.Pass(TimeSpan.FromSeconds(2));
        Record(TrafficOutcome.Established, 3, Outbound);
        Clock.Pass(TimeSpan.FromSeconds(5));
        await FailAsync(TrafficOutcome.Unanswered);

        Assert.Null((await FindIncidentAsync())["explanation"]);
    }

    [Fact]
    public async Task A_link_that_came_back_does_not_explain_a_failure_that_outlasts_it()
    {
        await ChangeAsync(new HostChange(Clock.Now, HostChangeKind.LinkDown, "eth0") { Prefixes = [s_everything] });
        await FailAsync(TrafficOutcome.Unanswered, device: null);
        await ChangeAsync(new HostChange(Clock.Now.AddSeconds(1), HostChangeKind.LinkUp, "eth0") { Prefixes = [s_everything] });
        PassMinutes(1);
        await FailAsync(TrafficOutcome.Unanswered, device: null);

        Assert.Equal("node-a has no route to 203.0.113.7", $"{(await FindIncidentAsync())["reason"]}");
    }

    [Fact]
    public async Task Idle_connections_that_stall_under_a_flapping_link_blame_no_NAT_gateway()
    {
        for (var flap = 0; flap < 3; flap++)
        {
            await ChangeAsync(new HostChange(Clock.Now, HostChangeKind.LinkDown, "eth0") { Prefixes = [s_everything] });
            await FailAsync(TrafficOutcome.Stalled);
            RecordTcp(Outbound, new TcpStatistics { IdleFailures = 3, IdleMilliseconds = 9000 });
            Clock.Pass(TimeSpan.FromSeconds(20));
        }

        var incident = await FindIncidentAsync();

        Assert.Equal(("the link eth0 of node-a keeps going down", null), ($"{incident["reason"]}", (string?)incident["likelyCause"]));
    }

    [Fact]
    public async Task The_reply_to_a_new_connection_does_not_end_the_stalls_of_idle_ones()
    {
        PassMinutes(1);
        for (var stall = 0; stall < 3; stall++)
        {
            await FailAsync(TrafficOutcome.Stalled);
            RecordTcp(Outbound, new TcpStatistics { IdleFailures = 3, IdleMilliseconds = 12_000 });
            Clock.Pass(TimeSpan.FromSeconds(stall < 2 ? 9 : 1));
        }
        RecordTcp(Outbound, new TcpStatistics { Replies = new OutcomeCount(1, Clock.Now, Clock.Now) });

        Assert.StartsWith("partly, stalled 02:01- ", await DiagnoseAsync("deploy/web", "203.0.113.7:5432"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Rejected_and_unanswered_attempts_that_alternate_are_one_incident()
    {
        foreach (var outcome in new[] { TrafficOutcome.Unreachable, TrafficOutcome.Unanswered, TrafficOutcome.Unreachable, TrafficOutcome.Unanswered })
        {
            PassMinutes(1);
            await FailAsync(outcome);
        }

        Assert.Equal("fails, unreachable 02:01- 12", await DiagnoseAsync("deploy/web", "203.0.113.7:5432"));
    }

    [Theory]
    [InlineData(5432, "firewallRule")]
    [InlineData(22, null)]
    public async Task A_firewall_is_named_only_if_it_dropped_a_packet_of_the_connection(ushort port, string? explanation)
    {
        await FailAsync(TrafficOutcome.Unanswered);
        var drop = new FirewallDrop(Clock.Now, null, Flow.Source.Address, s_server.Address, port, IsReply: false,
            new FirewallRuleRef("ip", "filter", "FORWARD"));
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { FirewallDrops = [drop] });

        var incident = await FindIncidentAsync();

        Assert.Equal(explanation, (string?)incident["explanation"]);
        Assert.Equal(explanation is not null, $"{incident["reason"]}{incident["likelyCause"]}".Contains("firewall", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_dropped_packet_between_two_nodes_makes_their_firewall_only_the_likely_cause()
    {
        PassMinutes(1);
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { Faults = [new NodeFault(FaultKind.Overlay, Clock.Now, "No reply", NodeB.Name)] });
        Record(TrafficOutcome.Unanswered, 3, Flow);
        var drop = new FirewallDrop(Clock.Now, null, NodeA.Vtep, NodeB.Vtep, Port: 0, IsReply: false, new FirewallRuleRef("ip", "filter", "OUTPUT"));
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { FirewallDrops = [drop] });

        var incident = JsonNode.Parse((await AskAsync("deploy/web", "sts/db", "-o", "json")).Stdout)!["diagnosis"]!["incidents"]![0]!;

        Assert.Equal("pods' packets don't pass between node-a and node-b", $"{incident["reason"]}");
        Assert.StartsWith("A firewall on node-a also drops", $"{incident["likelyCause"]}", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, 0, "works")]
    [InlineData(20, 0, "allowed")]
    [InlineData(20, 9, "partly")]
    public async Task Lost_packets_take_the_check_mark_away_and_lost_pings_name_the_path(int retransmissions, int lostPings, string status)
    {
        Record(TrafficOutcome.Established, 3, Flow);
        RecordTcp(Flow, new TcpStatistics { Segments = 200, Retransmissions = retransmissions, Replies = new OutcomeCount(3, Clock.Now, Clock.Now) });
        await RecordAsync(NodeA, EvidenceRecorded.Empty with { PathLosses = [new PathLoss(Clock.Now, NodeB.Name, IsV6: false, 50, lostPings)] });

        Assert.StartsWith(status, await DiagnoseAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Multicast_that_the_bridge_drops_is_a_failure()
    {
        foreach (var (node, pod) in new[] { (NodeA, Flow.Source), (NodeB, Flow.Target) })
        {
            var drop = new NetworkError(NetworkErrorKind.Multicast, pod.Address, Clock.Now, Clock.Now, 9) { Peer = IpAddress.Parse("224.0.0.18"),
                Protocol = 112 };
            await RecordAsync(node, EvidenceRecorded.Empty with { BridgeDrops = [drop] });
            Write(node, []);
        }

        foreach (var question in new string[][] { ["deploy/web", "sts/db"], [] })
            Assert.Matches("^✗ .*it sends VRRP to 224.0.0.18, and the pod network carries no multicast", (await AskAsync(question)).Stdout);
    }

    [Fact]
    public async Task A_reset_of_unknown_origin_has_no_likely_cause_and_says_what_was_not_checked()
    {
        await FailAsync(TrafficOutcome.Reset);

        var incident = await FindIncidentAsync();

        Assert.Null(incident["likelyCause"]);
        Assert.Contains("TLS", incident["notChecked"]!.AsArray().Select(what => $"{what}"));
    }

    [Fact]
    public void Each_hypothesis_has_one_place_in_the_precedence()
    {
        var all = typeof(Hypothesis).Assembly.GetTypes().Where(type => type.BaseType == typeof(Hypothesis)).Select(type => type.Name);

        Assert.Equal(all.Order(), Precedence.Table.Select(hypothesis => hypothesis.GetType().Name).Order());
    }

    private Task ChangeAsync(HostChange change) => RecordAsync(NodeA, EvidenceRecorded.Empty with { HostChanges = [change] });

    private void RecordTcp(TrafficFlow flow, TcpStatistics tcp) => Write(NodeA, [Flows.Record(flow, 0, NodeA.Name, Clock.Now) with { Tcp = tcp }]);

    private Task FailAsync(TrafficOutcome outcome, string? device = "eth0")
    {
        Record(outcome, 3, Outbound);
        var route = new RouteScan(Clock.Now, s_server.Address, device, device is null ? null : s_router) { Prefix = s_everything };
        return RecordAsync(NodeA, EvidenceRecorded.Empty with { Routes = [route] });
    }

    private async Task<JsonNode> FindIncidentAsync() =>
        Assert.Single(JsonNode.Parse((await AskAsync("deploy/web", "203.0.113.7:5432", "-o", "json")).Stdout)!["diagnosis"]!["incidents"]!.AsArray())!;
}
