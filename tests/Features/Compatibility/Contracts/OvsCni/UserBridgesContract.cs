using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Compatibility.Agent;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Contracts;

/// <summary>What the node relies on in bridges that are not Fabric's, real or simulated.</summary>
public abstract class UserBridgesContract
{
    private static readonly DesiredUserPort s_first = UserBridgeBench.Port(1);
    private static readonly DesiredUserPort s_second = UserBridgeBench.Port(2);
    private static readonly PortMirrorRole s_producer = new("mirror-1", Ingress: true, Egress: false, Output: false);

    /// <summary>Runs a test on the loop that the bridges live on; the simulated ones run it for many seeds.</summary>
    protected abstract Task RunOnLoopAsync(Func<UserBridgeBench, Task> test, string name);

    private Task RunAsync(Func<UserBridgeBench, Task> test, [CallerMemberName] string name = "") => RunOnLoopAsync(async bench =>
    {
        bench.AddBridge(UserBridgeBench.Bridge);
        await test(bench);
    }, name);

    [SkippableFact]
    public Task A_port_is_made_on_its_bridge_and_keeping_it_changes_nothing() => RunAsync(async bench =>
    {
        var bridges = bench.NewBridges();
        Assert.Equal([UserBridgeBench.Bridge], (await bridges.ReadAsync("", default)).Keys);
        bench.AddDevice(s_first.Name);

        Assert.Equal([s_first.Attachment], (await bridges.EnsurePortsAsync("", () => [s_first], default)).Select(r => r.Attachment));

        Assert.True((await bridges.WhenUpAsync("", s_first.Name, needsLink: true, default)).OfPort > 0);
        Assert.Equal([s_second.Name], await bridges.FindMissingDevicesAsync([s_first.Name, s_second.Name], default));
        Assert.Equal((UserBridgeBench.Bridge, 1), bench.Find(s_first.Name));
        Assert.Empty(await bridges.EnsurePortsAsync("", () => [s_first], default));
        Assert.Contains(s_first.Name.Value, (await bridges.ReadAsync("", default))[UserBridgeBench.Bridge].Devices);
    });

    [SkippableFact]
    public Task What_somebody_changes_or_deletes_is_told_and_brought_back() => RunAsync(async bench =>
    {
        var bridges = await KeptAsync(bench, s_first, s_second);
        var changes = 0;
        bridges.Changed = () => changes++;

        bench.ChangeTag(s_first.Name, 7);
        await bench.EventuallyAsync(() => changes > 0, "the change is heard of");
        var repair = Assert.Single(await bridges.EnsurePortsAsync("", () => [s_first, s_second], default));

        Assert.Equal((s_first.Attachment, null), (repair.Attachment, repair.Fault));
        Assert.NotEmpty(repair.Findings);
        Assert.Equal((UserBridgeBench.Bridge, 1), bench.Find(s_first.Name));

        await bench.EventuallyAsync(() => changes > 1, "the repair is heard of");
        changes = 0;
        bench.DeletePort(s_second.Name);
        await bench.EventuallyAsync(() => changes > 0, "the deletion is heard of");
        Assert.Equal([s_second.Attachment], (await bridges.EnsurePortsAsync("", () => [s_first, s_second], default)).Select(r => r.Attachment));
        Assert.Equal((UserBridgeBench.Bridge, 2), bench.Find(s_second.Name));
    });

    [SkippableFact]
    public Task A_call_sees_what_others_have_just_committed() => RunAsync(async bench =>
    {
        var bridges = await KeptAsync(bench, s_first);

        bench.DelayUpdates();
        bench.AddBridge("fabt-br2");
        Assert.Contains("fabt-br2", (await bridges.ReadAsync("", default)).Keys);

        bench.DelayUpdates();
        bench.ChangeTag(s_first.Name, 7);
        Assert.Equal([s_first.Attachment], (await bridges.EnsurePortsAsync("", () => [s_first], default)).Select(r => r.Attachment));
    });

    [SkippableFact]
    public Task A_missing_bridge_is_a_fault_of_its_ports_alone() => RunAsync(async bench =>
    {
        var lost = UserBridgeBench.Port(3, "fabt-br9");
        var bridges = bench.NewBridges();

        var repairs = await bridges.EnsurePortsAsync("", () => [lost, s_first], default);

        Assert.Contains("fabt-br9", repairs.Single(r => r.Attachment == lost.Attachment).Fault, StringComparison.Ordinal);
        Assert.Null(repairs.Single(r => r.Attachment == s_first.Attachment).Fault);
        Assert.Null(bench.Find(lost.Name));
        Assert.NotNull(bench.Find(s_first.Name));
        var isTold = false;
        bridges.Changed = () => isTold = true;
        bench.AddBridge("fabt-br9");
        await bench.EventuallyAsync(() => isTold, "the bridge is heard of");
        await bridges.EnsurePortsAsync("", () => [lost], default);
        Assert.Equal(("fabt-br9", 3), bench.Find(lost.Name));
    });

    [SkippableFact]
    public Task Only_ports_that_nobody_wants_are_removed_and_the_next_agent_knows_the_others() => RunAsync(async bench =>
    {
        var bridges = await KeptAsync(bench, s_first, s_second);

        await bridges.PrunePortsAsync("", a => a == s_second.Attachment, default);
        await bridges.PrunePortsAsync("", a => a == s_second.Attachment, default);

        Assert.Null(bench.Find(s_first.Name));
        Assert.NotNull(bench.Find(s_second.Name));
        var next = bench.NewBridges();
        Assert.Equal(s_second.Record(), Assert.Single(await next.ReadPortRecordsAsync("", default)));
        Assert.Empty(await next.EnsurePortsAsync("", () => [s_second], default));
        Assert.Null(await next.RemoveOvsCniPortAsync("", s_second.Sandbox, s_second.Attachment.IfName, null, default));
    });

    [SkippableFact]
    public Task A_port_without_its_device_is_an_error_in_words() => RunAsync(async bench =>
    {
        var bridges = bench.NewBridges();
        await bridges.EnsurePortsAsync("", () => [s_first], default);

        var error = await Assert.ThrowsAsync<SwitchException>(() => bridges.WhenUpAsync("", s_first.Name, needsLink: true, default));

        Assert.False(error.IsTransient);
        Assert.NotEmpty(error.Message);
    });

    [SkippableFact]
    public Task A_mirror_stays_as_others_have_left_it_until_its_plugins_are_called() => RunAsync(async bench =>
    {
        var bridges = await KeptAsync(bench, s_first, s_second);
        await bridges.UpdateMirrorsAsync("", Change(s_first, [s_producer]), default);
        bench.AddMirror("new");
        bench.SetOutput(s_producer.Name, s_second.Name);
        Assert.Equal("mirror-1 from fabtu1 to fabtu2, new", await MirrorsAsync(bridges));

        await bridges.EnsurePortsAsync("", () => [s_first, s_second], default);
        await bridges.PrunePortsAsync("", _ => true, default);
        Assert.Equal("mirror-1 from fabtu1 to fabtu2, new", await MirrorsAsync(bridges));

        await bridges.UpdateMirrorsAsync("", Change(s_first, [], s_producer.Name), default);
        Assert.Equal("mirror-1 to fabtu2", await MirrorsAsync(bridges));
    });

    [SkippableFact]
    public Task A_lost_port_comes_back_with_its_mirrors_and_takes_those_with_it_that_only_it_had() => RunAsync(async bench =>
    {
        var consumer = new PortMirrorRole("mirror-2", Ingress: false, Egress: false, Output: true);
        var second = s_second with { Port = s_second.Port with { Mirrors = [s_producer, consumer] } };
        var bridges = await KeptAsync(bench, s_first, second);
        const string All = "mirror-1 from fabtu1 fabtu2, mirror-2 to fabtu2";
        await bridges.UpdateMirrorsAsync("", Change(s_first, [s_producer]), default);
        Assert.Equal(All, await MirrorsAsync(bridges));

        bench.DeletePort(second.Name);
        Assert.NotEqual(All, await MirrorsAsync(bridges));
        await bridges.EnsurePortsAsync("", () => [s_first, second], default);
        Assert.Equal(All, await MirrorsAsync(bridges));

        await bridges.PrunePortsAsync("", a => a == s_first.Attachment, default);
        Assert.Equal("mirror-1 from fabtu1", await MirrorsAsync(bridges));
        await bridges.UpdateMirrorsAsync("", Change(s_first, [], s_producer.Name), default);
        Assert.Equal("", await MirrorsAsync(bridges));
    });

    private static MirrorChange Change(DesiredUserPort port, ImmutableArray<PortMirrorRole> uses, params ImmutableArray<string> left) =>
        new(port.Port.Bridge, port.Name.Value, IsConsumer: false, uses, left);

    private static async Task<string> MirrorsAsync(IUserBridges bridges) => string.Join(", ", (await bridges.ReadAsync("", default))[UserBridgeBench.Bridge]
        .Mirrors.OrderBy(m => m.Name, StringComparer.Ordinal).Select(m =>
            m.Name + (m.Sources.IsEmpty ? "" : $" from {string.Join(' ', m.Sources)}") + (m.Output is null ? "" : $" to {m.Output}")));

    private static async Task<IUserBridges> KeptAsync(UserBridgeBench bench, params DesiredUserPort[] ports)
    {
        var bridges = bench.NewBridges();
        foreach (var port in ports)
            bench.AddDevice(port.Name);
        await bridges.EnsurePortsAsync("", () => [.. ports], default);
        foreach (var port in ports)
            await bridges.WhenUpAsync("", port.Name, needsLink: true, default);
        return bridges;
    }
}
