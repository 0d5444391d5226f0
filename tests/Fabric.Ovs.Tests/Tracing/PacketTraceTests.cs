using System.Collections.Immutable;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tests.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Ovs.Tests.Tracing;

public sealed class PacketTraceTests
{
    private const string FromPod = "in_port=11,dl_src=0a:58:0a:f4:01:0b,dl_dst=0a:fa:b0:00:00:01,tcp,nw_src=10.244.1.11,tp_dst=80";

    private static readonly FlowTables Pipeline = FlowTables.Of(PipelineDocument.Flows().Select(Flow.Parse));

    [Fact]
    public void A_packet_to_another_node_leaves_by_the_tunnel()
    {
        var trace = PacketTrace.Run(Pipeline, Packet.Parse(FromPod + ",nw_dst=10.244.2.5"));
        Assert.Equal([0, 10, 20, 40, 50, 55, 85, 90, 100, 110, 115, 120, 130, 140, 150], trace.Steps.Select(step => (int)step.Table));
        var output = Assert.Single(Assert.IsType<TraceVerdict.Sent>(trace.Verdict).Outputs);
        Assert.Equal(new OfPort(1), output.Port);
        Assert.Equal(
            "tcp,tun_id=0x1b58,tun_dst=172.30.0.2,dl_src=0a:fa:b0:00:00:01,dl_dst=0a:fa:b0:00:00:01,nw_src=10.244.1.11," +
            "nw_dst=10.244.2.5,nw_ttl=63,tp_dst=80",
            output.Packet.ToString());
        Assert.Contains("nw_ttl 64 → 63", trace.Steps[9].Changes.Select(change => change.ToString()));
        Assert.Equal("connection new|trk, zone 4011; continues in table 50", Assert.Single(trace.Steps[3].Notes));
    }

    [Fact]
    public void The_state_of_the_connection_is_the_callers()
    {
        var options = new TraceOptions { Connections = [ConnectionState.Reply with { Mark = 1 }] };
        var trace = PacketTrace.Run(Pipeline, Packet.Parse(FromPod + ",nw_dst=10.244.2.5"), options);
        Assert.Equal(new OfPort(2), Assert.Single(Assert.IsType<TraceVerdict.Sent>(trace.Verdict).Outputs).Port);
    }

    [Fact]
    public void The_flow_that_drops_is_named()
    {
        var trace = PacketTrace.Run(Pipeline, Packet.Parse(FromPod + ",nw_dst=10.244.9.9"));
        var dropped = Assert.IsType<TraceVerdict.Dropped>(trace.Verdict);
        Assert.Equal(
            "dropped by cookie=0xf000000000000001, table=110, priority=100,ip,reg2=0x1b58,nw_dst=10.244.0.0/16 actions=drop",
            dropped.ToString());
    }

    [Theory]
    [InlineData("in_port=7 actions=7", "dropped: sent back to the port that it came from by in_port=7 actions=output:7")]
    [InlineData("in_port=8 actions=7", "dropped: no flow of table 0 matches")]
    [InlineData("in_port=7 actions=99", "dropped: sent to a port that does not exist by in_port=7 actions=output:99")]
    [InlineData("in_port=7 actions=set_field:65538->reg1,output:reg1",
        "dropped: sent to a port that does not exist by in_port=7 actions=set_field:0x10002->reg1,output:NXM_NX_REG1[]")]
    [InlineData("in_port=7 actions=set_field:1->reg1", "dropped: sent to no port by in_port=7 actions=set_field:0x1->reg1")]
    [InlineData("ip actions=mod_nw_ttl:1,dec_ttl,2", "dropped: the TTL expired at ip actions=set_field:1->nw_ttl,dec_ttl,output:2")]
    [InlineData("ip actions=resubmit(,0)", "dropped: resubmit loop at ip actions=resubmit(,0)")]
    [InlineData("ip actions=ct(table=0)", "dropped: resubmit loop at ip actions=ct(table=0)")]
    [InlineData("ip actions=2,NORMAL", "unknown: NORMAL can't be followed, in ip actions=output:2,NORMAL")]
    [InlineData("ip actions=group:5", "unknown: group:5 can't be followed, in ip actions=group:5")]
    [InlineData("ip actions=action(0x0011),2", "unknown: action(0x0011) can't be followed, in ip actions=action(0x0011),output:2")]
    [InlineData("ip actions=ct(commit,nat(src=10.0.0.1-10.0.0.9),table=1)",
        "unknown: ct(commit,table=1,nat(src=10.0.0.1-10.0.0.9)) can't be followed, in " +
        "ip actions=ct(commit,table=1,nat(src=10.0.0.1-10.0.0.9))")]
    [InlineData("ip actions=in_port,2", "sent to port 7: ip,nw_src=10.0.0.1,nw_ttl=64; sent to port 2: ip,nw_src=10.0.0.1,nw_ttl=64")]
    public void Ends_are_said_precisely(string flow, string verdict)
    {
        var options = new TraceOptions { Ports = [2, 7, 11, OfPort.Local] };
        var trace = PacketTrace.Run(FlowTables.Of([Flow.Parse(flow)]), Packet.Parse("in_port=7,ip,nw_src=10.0.0.1"), options);
        Assert.Equal(verdict, trace.Verdict.ToString());
    }

    [Fact]
    public void A_resubmit_comes_back_with_what_the_other_table_wrote()
    {
        var trace = Run(
            "actions=resubmit(9,1),output:reg1", "table=1,in_port=9 actions=set_field:4->reg1,3", "table=1,in_port=7 actions=drop");
        Assert.Equal([3u, 4u], Ports(trace));
        Assert.Equal("reg1 0 → 0x4", Assert.Single(trace.Steps[1].Changes).ToString());
    }

    [Fact]
    public void A_translation_to_one_address_is_followed()
    {
        var trace = Run(
            "tcp actions=ct(commit,table=1,nat(dst=10.0.0.9:8080))",
            "table=1,ct_state=+trk+new+dnat,tcp,nw_dst=10.0.0.9,tp_dst=8080,ct_nw_dst=10.0.0.8 actions=5");
        Assert.Equal([5u], Ports(trace));
    }

    [Fact]
    public void Buckets_have_copies_of_the_packet()
    {
        var buckets = ImmutableArray.Create(Bucket(1, "mod_nw_ttl:9,2"), Bucket(2, "3"));
        var groups = ImmutableDictionary<uint, GroupDescription>.Empty
            .Add(1, new GroupDescription(1, GroupType.All, buckets)).Add(2, new GroupDescription(2, GroupType.Select, buckets));
        var options = new TraceOptions { Groups = groups };
        var all = PacketTrace.Run(FlowTables.Of([Flow.Parse("ip actions=group:1,4")]), Packet.Parse("ip"), options);
        Assert.Equal([(2u, 9u), (3u, 64u), (4u, 64u)], Assert.IsType<TraceVerdict.Sent>(all.Verdict).Outputs
            .Select(output => (output.Port.Value, (uint)output.Packet[OxmField.NwTtl])));
        var select = PacketTrace.Run(FlowTables.Of([Flow.Parse("ip actions=group:2")]), Packet.Parse("ip"), options);
        Assert.Equal([2u], Ports(select));
        Assert.Equal("group 2: bucket 1 of 2", Assert.Single(select.Steps[0].Notes));
    }

    private static GroupBucket Bucket(uint id, string actions) =>
        new(id, 1, null, null, Flow.Parse($"ip actions={actions}").Actions);

    private static PacketTrace Run(params string[] flows) =>
        PacketTrace.Run(FlowTables.Of(flows.Select(Flow.Parse)), Packet.Parse("in_port=7,tcp,nw_src=10.0.0.1,nw_dst=10.0.0.8"));

    private static IEnumerable<uint> Ports(PacketTrace trace) =>
        Assert.IsType<TraceVerdict.Sent>(trace.Verdict).Outputs.Select(output => output.Port.Value);
}
