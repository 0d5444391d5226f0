using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Pods' ports on bridges that are not Fabric's stay as they were asked for, whatever happens to them.</summary>
[Collection(nameof(UserBridgeLab))]
[Trait("Feature", "compatibility")]
[Trait("Feature", "ovs-cni")]
[Trait("Tier", "all")]
public sealed class UserBridgeRepairTests(UserBridgeLab lab)
{
    private const string Access = "\"bridge\": \"br1\", \"vlan\": 100";

    [SkippableFact]
    public Task What_somebody_changes_is_repaired_and_recorded() => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(Access);
        var port = pod.HostInterface;

        lab.First.Ovs.Vsctl("set", "Port", port, "tag=7");
        await RepairedAsync(pod, "tag=7");
        Assert.Equal("100", lab.PortOf(port, "tag"));

        lab.First.Ovs.Vsctl("del-port", port);
        await RepairedAsync(pod, $"no port {port}");
        Assert.Equal("br1", lab.BridgeOf(port));

        lab.First.Ovs.Vsctl("del-port", port, "--", "add-port", "mynet1", port);
        await RepairedAsync(pod, "on bridge mynet1");
        Assert.Equal(("br1", "100"), (lab.BridgeOf(port), lab.PortOf(port, "tag")));

        lab.First.Namespace.Ip("link", "set", port, "down");
        await RepairedAsync(pod, "it was down");
        (await pod.CheckAsync()).MustSucceed();
    });

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_port_that_somebody_deletes_with_its_device_is_forgotten(bool isPortFirst) => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(Access);
        var port = pod.HostInterface;
        if (isPortFirst)
        {
            // It comes back, and its device goes only then.
            lab.First.Ovs.Vsctl("del-port", port);
            await RepairedAsync(pod, $"no port {port}");
        }
        lab.First.Namespace.Ip("link", "delete", port);
        if (!isPortFirst)
            lab.First.Ovs.Vsctl("del-port", port);

        await lab.First.WaitForEventAsync<PortEvent.DetachRequested>(
            e => e.Reason.Contains("its port was deleted", StringComparison.Ordinal), $"{port} is forgotten");
        await LabWait.UntilAsync(async () => !(await lab.First.StateAsync()).Ports.Keys.Any(a => a.Container.Value == pod.Pod.ContainerId), "it is detached");
        Assert.Equal("", lab.BridgeOf(port));
        (await pod.DelAsync()).MustSucceed();
    });

    [SkippableFact]
    public Task The_port_comes_back_after_restarts_of_open_vswitch_and_of_the_agent() => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(Access);
        using var other = await lab.AddPodAsync(Access);
        pod.SetAddress("192.0.2.1/24");
        other.SetAddress("192.0.2.2/24");
        var ovs = lab.First.Ovs;

        ovs.KillVswitchd();
        ovs.StartVswitchd();
        LabWait.Until(() => pod.Pod.Pings("192.0.2.2"), "the pods reach each other after a restart of ovs-vswitchd");
        ovs.KillDatabase();
        ovs.StartDatabase();
        ovs.Vsctl("del-port", pod.HostInterface);
        LabWait.Until(() => pod.Pod.Pings("192.0.2.2"), "the port is repaired after a restart of ovsdb-server");

        lab.First.Agent!.Kill();
        ovs.Vsctl("del-port", pod.HostInterface);
        Assert.False(pod.Pod.Pings("192.0.2.2"));
        await lab.First.StartAsync();
        LabWait.Until(() => pod.Pod.Pings("192.0.2.2"), "the next agent repairs the port");
        (await pod.CheckAsync()).MustSucceed();
        (await pod.DelAsync()).MustSucceed();
        Assert.Equal("", lab.BridgeOf(pod.HostInterface));
    });

    [SkippableFact]
    public Task An_agent_that_is_killed_while_it_attaches_leaves_nothing_or_all() => lab.TestAsync(async () =>
    {
        for (var round = 0; round < 6; round++)
        {
            using var pod = lab.NewPod(Access);
            using var add = pod.Call("ADD").Start(("FABRIC_CNI_WAIT_MS", "0"));
            Moments.Pass(TimeSpan.FromMilliseconds(round * 6));
            await lab.First.CrashAndRestartAsync();
            await CniCall.ReadAsync(add);

            var added = (await pod.Call("ADD").RunAsync()).MustSucceed();
            Assert.Equal("br1", lab.BridgeOf(added.Json["interfaces"]![0]!["name"]!.GetValue<string>()));
            (await pod.DelAsync()).MustSucceed();
            Assert.Empty(lab.First.Ovs.Vsctl("list-ports", "br1").Trim());
        }
    });

    [SkippableFact]
    public Task The_commands_know_the_port() => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(Access);
        var name = $"default/{pod.Pod.ContainerId}";
        Assert.Contains("of br1", (await FabricTool.RunAsync(lab.First, "ports")).MustEndWith(0).Stdout, StringComparison.Ordinal);
        Assert.Contains("bridge br1, VLAN 100", (await FabricTool.RunAsync(lab.First, "timeline", name)).MustEndWith(0).Stdout, StringComparison.Ordinal);
        Assert.Contains("on bridge br1 (VLAN 100)", (await FabricTool.RunAsync(lab.First, "explain", "port", name)).MustEndWith(0).Stdout,
            StringComparison.Ordinal);
        (await FabricTool.RunAsync(lab.First, "verify")).MustEndWith(0);

        lab.First.Agent!.Kill();
        lab.First.Ovs.Vsctl("--no-wait", "set", "Port", pod.HostInterface, "tag=7");
        Assert.Contains("wrong VLANs", (await FabricTool.RunAsync(lab.First, "verify")).MustEndWith(1).Stdout, StringComparison.Ordinal);
        await lab.First.StartAsync();
    });

    [SkippableFact]
    public Task A_lost_journal_is_rebuilt_with_the_port() => lab.TestAsync(async () =>
    {
        using var pod = await lab.AddPodAsync(Access);
        lab.First.Agent!.Kill();
        File.Delete(lab.First.JournalPath);
        File.Delete(lab.First.JournalPath + "-wal");

        await lab.First.StartAsync();

        (await pod.CheckAsync()).MustSucceed();
        (await pod.DelAsync()).MustSucceed();
        Assert.Equal("", lab.BridgeOf(pod.HostInterface));
    });

    private Task RepairedAsync(UserPod pod, string finding) => LabWait.UntilAsync(
        async () => (await lab.First.EventsAsync()).Any(e => e.Envelope.Stream.Key.StartsWith($"{pod.Pod.ContainerId}/", StringComparison.Ordinal)
            && e.Event is PortEvent.LinkRepaired { Findings: var repairs } && repairs.Any(r => r.Contains(finding, StringComparison.Ordinal))),
        $"{pod.HostInterface} is repaired: {finding}");
}
