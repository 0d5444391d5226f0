using Fabric.Ovs.OpenFlow;

namespace Fabric.Ovs.Tests.OpenFlow;

public sealed class FlowParseTests
{
    [Fact]
    public void Every_field_and_action_reads_back() =>
        Assert.All(GoldenFlows.All(), golden => Assert.Equal(golden.Flow, Flow.Parse(golden.Text)));

    [Fact]
    public void Random_flows_read_back() =>
        Assert.All(new FlowGenerator(7).Flows(20_000), flow => Assert.Equal(flow, Flow.Parse(flow.ToString())));

    [Fact]
    public void Every_writable_field_reads_back()
    {
        var random = new Random(11);
        foreach (var field in OxmField.Known.Where(field => field.Writable))
        {
            var all = field.FullMask.ToNumber();
            for (var i = 0; i < 200; i++)
            {
                var value = Number(random) & all;
                var mask = field.Maskable && i % 2 == 0 ? Number(random) & all | 1 : all;
                var flow = new Flow { Actions = [FlowAction.SetField(field, value, mask)] };
                Assert.Equal(flow, Flow.Parse(flow.ToString()));
            }
        }
    }

    [Fact]
    public void Every_matchable_field_reads_back_under_any_mask()
    {
        var random = new Random(13);
        foreach (var match in GoldenFlows.Matches.Select(golden => golden.Match))
        {
            // Only five combinations of fragment bits have a name.
            foreach (var field in match.Fields.Select(entry => entry.Field).Where(field => field.Maskable && field != OxmField.IpFrag))
            {
                var all = field.FullMask.ToNumber();
                for (var i = 0; i < 50; i++)
                {
                    var other = match.With(field, Number(random) & all, Number(random) & all | 1);
                    Assert.Equal(other, Flow.Parse($"{other} actions=drop").Match);
                }
            }
        }
    }

    [Fact]
    public void The_flows_of_the_pipeline_read_back()
    {
        var lines = PipelineDocument.Flows().ToArray();
        Assert.True(lines.Length > 70);
        Assert.All(lines, line => Assert.Equal(line, Flow.Parse(line).ToString()));
    }

    [Theory]
    [InlineData("tcp nw_dst=10.0.0.1 tp_dst=80 actions=output:3", "tcp,nw_dst=10.0.0.1,tp_dst=80 actions=output:3")]
    [InlineData("tp_dst=53,udp,in_port=local,actions=3,normal", "udp,in_port=LOCAL,tp_dst=53 actions=output:3,NORMAL")]
    [InlineData("table=1,ip,ip_src=10.0.0.0/255.0.0.0,action=drop", "table=1, ip,nw_src=10.0.0.0/8 actions=drop")]
    [InlineData("dl_type=0x800,nw_proto=6,tcp_dst=1 actions=goto_table=4", "tcp,tp_dst=1 actions=goto_table:4")]
    [InlineData("arp,nw_dst=10.0.0.1,nw_proto=1 actions=in_port", "arp,arp_tpa=10.0.0.1,arp_op=1 actions=IN_PORT")]
    [InlineData("icmp6,icmpv6_type=135 actions=resubmit(,2)", "icmp6,icmp_type=135 actions=resubmit(,2)")]
    [InlineData("vlan_vid=0x1064 actions=strip_vlan", "dl_vlan=100 actions=pop_vlan")]
    [InlineData("ct_state=+trk-new actions=load:0x5->NXM_NX_REG0[0..15]", "ct_state=-new+trk actions=set_field:0x5/0xffff->reg0")]
    [InlineData("ip actions=conjunction(5, 2/3)", "ip actions=conjunction(5,2/3)")]
    [InlineData("tcp actions=mod_dl_dst:00:00:00:00:00:01,mod_tp_dst:8080,output:reg1[0..15]",
        "tcp actions=set_field:00:00:00:00:00:01->eth_dst,set_field:8080->tcp_dst,output:NXM_NX_REG1[0..15]")]
    [InlineData(" cookie=0x5, duration=3.2s, table=3, n_packets=7, n_bytes=99, idle_age=4, reset_counts priority=0 actions=CONTROLLER:64",
        "cookie=0x5, table=3, reset_counts priority=0 actions=CONTROLLER:64")]
    public void What_people_write_for_ovs_ofctl_is_understood(string written, string printed) =>
        Assert.Equal(printed, Flow.Parse(written).ToString());

    [Theory]
    [InlineData("ip", "there is no actions=; to drop packets, write actions=drop")]
    [InlineData("ip actions=", "there are no actions; to drop packets, write actions=drop")]
    [InlineData("ip actions=learn(table=1,output:1)", "the action 'learn(table=1,output:1)' is not supported")]
    [InlineData("ip actions=learn(table=1,nw_src=10.0.0.0/8)", "learn takes no mask, and nw_src=10.0.0.0/8 has one")]
    [InlineData("actions=conjunction(1)", "'conjunction(1)' is not conjunction(ID,CLAUSE/CLAUSES)")]
    [InlineData("actions=conjunction(1,3/2)", "'conjunction(1,3/2)' must have 2 to 64 clauses, and a clause number from 1 to that count")]
    [InlineData("ipx actions=drop", "'ipx' is neither a protocol nor a field with a value")]
    [InlineData("nosuch=1 actions=drop", "the field 'nosuch' is not known")]
    [InlineData("tp_dst=1 actions=drop", "tp_dst needs tcp, udp or sctp in the match")]
    [InlineData("tcp,tp_dst=70000 actions=drop", "tcp_dst: 70000 has more than 16 bits")]
    [InlineData("ip,nw_src=10.0.1 actions=drop", "ip_src: '10.0.1' is not an IPv4 address")]
    [InlineData("ip,nw_src=10.0.0.1/33 actions=drop", "ip_src: the prefix length 33 is more than 32")]
    [InlineData("ip,nw_ttl=1/3 actions=drop", "nw_ttl takes no mask, and 1/3 has one")]
    [InlineData("ct_state=+trk+nwe actions=drop", "ct_state has no flag 'nwe'")]
    [InlineData("table=255 actions=drop", "table: 255 is more than 254")]
    [InlineData("actions=set_field:1->eth_type", "eth_type is read-only")]
    [InlineData("actions=set_field:1", "'set_field:1' lacks its ->FIELD")]
    [InlineData("actions=output", "the action 'output' needs an argument")]
    [InlineData("actions=output:1,drop", "drop can't be combined with other actions")]
    [InlineData("ct_state=,actions=drop", "ct_state needs a value")]
    [InlineData("actions=ct(force)", "force needs commit")]
    [InlineData("actions=ct(commit,nat(src=10.0.0.1)", "'ct(commit,nat(src=10.0.0.1)' lacks a closing parenthesis")]
    [InlineData("actions=goto_table:3,output:1", "goto_table must be the last action")]
    public void A_fault_says_what_is_wrong(string text, string expected)
    {
        Assert.False(Flow.TryParse(text, out _, out var fault));
        Assert.Equal(expected, fault);
        Assert.Equal($"{fault}, in '{text}'", Assert.Throws<FormatException>(() => Flow.Parse(text)).Message);
    }

    private static UInt128 Number(Random random) =>
        random.Next(4) == 0 ? 0 : new UInt128((ulong)random.NextInt64(), (ulong)random.NextInt64());
}
