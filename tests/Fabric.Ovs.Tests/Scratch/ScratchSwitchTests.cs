using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Ovsdb.OpenVSwitch;
using Fabric.Ovs.Scratch;
using Fabric.Ovs.Tests.OpenFlow;
using Fabric.Ovs.Tracing;
using Fabric.Ovs.Unixctl;

namespace Fabric.Ovs.Tests.Scratch;

[Collection(OvsCollection.Name)]
public sealed class ScratchSwitchTests(OvsBridge ovs) : IDisposable
{
    private readonly CancellationTokenSource _deadline = new(TimeSpan.FromSeconds(60));

    [SkippableFact]
    public async Task A_packet_is_traced_through_ports_and_flows_that_do_not_exist_outside()
    {
        Skip.If(ovs.Missing is not null, ovs.Missing);
        var scratch = ovs.Switch;
        var flow = Flow.Parse("in_port=1000,ip,tun_id=0x5 actions=mod_dl_dst:02:00:00:00:00:09,output:7");
        PortSpec[] ports = [Port("a-name-longer-than-a-device-can-have", 1000), Port("eth7", 7)];
        await scratch.AddBridgeAsync("br-one", ports, [flow], _deadline.Token);

        var packet = Packet.Parse("in_port=1000,tun_id=5,tun_src=10.0.0.1,ip,nw_src=10.1.1.1");
        var trace = await scratch.TraceAsync("br-one", packet, [], _deadline.Token);
        var output = Assert.Single(Assert.IsType<TraceVerdict.Sent>(trace.Verdict).Outputs);
        Assert.Equal((new OfPort(7), flow), (output.Port, output.Flow));
        Assert.Equal((UInt128)0x020000000009, output.Packet[OxmField.EthDst]);

        var other = await scratch.TraceAsync("br-one", Packet.Parse("in_port=7,ip"), [], _deadline.Token);
        Assert.Equal("dropped: no flow of table 0 matches", other.Verdict.ToString());
    }

    [SkippableFact]
    public async Task A_flow_with_a_meter_is_traced()
    {
        Skip.If(ovs.Missing is not null, ovs.Missing);
        await ovs.Switch.AddBridgeAsync("br-meter", [Port("m1", 1), Port("m2", 2)], [Flow.Parse("in_port=1 actions=meter:163907,output:2")], _deadline.Token);

        var trace = await ovs.Switch.TraceAsync("br-meter", Packet.Parse("in_port=1,ip"), [], _deadline.Token);

        Assert.Equal(new OfPort(2), Assert.Single(Assert.IsType<TraceVerdict.Sent>(trace.Verdict).Outputs).Port);
    }

    [SkippableFact]
    public async Task Groups_resubmits_and_actions_without_a_type_are_read()
    {
        Skip.If(ovs.Missing is not null, ovs.Missing);
        var scratch = ovs.Switch;
        await scratch.AddBridgeAsync("br-two", [Port("t2", 2), Port("t3", 3)], [], _deadline.Token);
        await Ofctl("add-group", "br-two", "group_id=1,type=all,bucket=set_field:9->nw_ttl,output:2,bucket=output:3");
        await Ofctl("add-flow", "br-two", "ip,actions=resubmit(,1),group:1,LOCAL");
        await Ofctl("add-flow", "br-two", "table=1,tcp,actions=set_field:5->reg1,fin_timeout(idle_timeout=9),output:99");

        var trace = await scratch.TraceAsync("br-two", Packet.Parse("in_port=5,tcp"), [], _deadline.Token);
        Assert.Equal(
            [(2u, 9u), (3u, 64u), (0xffff_fffe, 64u)],
            Assert.IsType<TraceVerdict.Sent>(trace.Verdict).Outputs
                .Select(output => (output.Port.Value, (uint)output.Packet[OxmField.NwTtl])));
        Assert.Equal("ip actions=resubmit(,1),group:1,LOCAL", trace.Steps[0].Flow?.ToString());
        Assert.Equal(["fin_timeout(idle_timeout=9)", "Nonexistent output port"], trace.Steps[1].Notes.AsEnumerable());
    }

    [SkippableFact]
    public async Task A_refused_command_and_a_missing_daemon_are_told_apart()
    {
        Skip.If(ovs.Missing is not null, ovs.Missing);
        var scratch = ovs.Switch;
        var refused = await Assert.ThrowsAsync<UnixctlException>(
            () => scratch.TraceAsync("nosuch", Packet.Parse("ip"), [], _deadline.Token));
        Assert.False(refused.IsTransient);
        Assert.Contains("nosuch", refused.Message, StringComparison.Ordinal);
        var missing = await Assert.ThrowsAsync<UnixctlException>(
            () => new UnixctlClient("/nonexistent.ctl").CallAsync("version", [], _deadline.Token));
        Assert.True(missing.IsTransient);
        Assert.True(Assert.Throws<UnixctlException>(() => UnixctlClient.Find("/nonexistent")).IsTransient);
    }

    [SkippableFact]
    public async Task A_kept_switch_runs_until_it_is_stopped()
    {
        Skip.If(ovs.Missing is not null, ovs.Missing);
        var folder = Path.Combine(Path.GetTempPath(), $"fab-t-kept-{Path.GetRandomFileName()}");
        int[] pids;
        await using (var scratch = await ScratchSwitch.StartAsync(folder, TimeProvider.System, _deadline.Token))
        {
            scratch.Keep();
            pids = [.. scratch.Pids];
        }

        Assert.Equal(2, pids.Length);
        Assert.Matches(@"^ovs-vswitchd .* \d+\.\d+", await UnixctlClient.Find(folder).CallAsync("version", [], _deadline.Token));
        var used = await Assert.ThrowsAsync<ScratchSwitchException>(
            () => ScratchSwitch.StartAsync(folder, TimeProvider.System, _deadline.Token));
        Assert.Equal($"{folder} is not an empty folder", used.Message);
        ScratchSwitch.Stop(folder);
        Assert.False(Directory.Exists(folder));
        Assert.Throws<ScratchSwitchException>(() => ScratchSwitch.Stop(folder));
    }

    public void Dispose() => _deadline.Dispose();

    private static PortSpec Port(string name, int number) => new(name) { OfPortRequest = number };

    private Task<string> Ofctl(string command, string bridge, string what) =>
        OvsBridge.RunAsync("ovs-ofctl", ["-O", "OpenFlow15", command, ovs.AddressOf(bridge), what]);
}
