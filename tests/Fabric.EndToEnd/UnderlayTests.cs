using Fabric.Lab;

namespace Fabric.EndToEnd;

public sealed class UnderlayLab() : EndToEndLab(2);

[Trait("Tier", "all")]
public sealed class UnderlayTests(UnderlayLab lab) : IClassFixture<UnderlayLab>
{
    [SkippableFact]
    public Task Packets_larger_than_the_wire_are_refused_at_start_with_the_device_that_limits_them() => lab.TestAsync(() =>
    {
        using var node = lab.NewNode();
        node.Options["mtu"] = "8950";
        Assert.Equal(1, node.Launch().WaitForExit());
        Assert.Contains($"--mtu 8950: with vxlan at most 1450 bytes fit through {node.Lab.UnderlayDevice} (MTU 1500)", node.Log, StringComparison.Ordinal);
        return Task.CompletedTask;
    });

    [SkippableFact]
    public Task A_given_address_that_the_machine_loses_is_a_condition_until_it_is_back() => lab.TestAsync(async () =>
    {
        var node = lab.First;
        var address = $"{node.Lab.Address}/24";
        var condition = $"the underlay: {node.Lab.Address} is no longer an address of this machine";
        node.Namespace.Ip("address", "del", address, "dev", node.Lab.UnderlayDevice);
        await LabWait.UntilAsync(
            async () => (await FabricTool.RunAsync(node, "status")).Stdout.Contains(condition, StringComparison.Ordinal), "status says so");

        node.Namespace.Ip("address", "add", address, "dev", node.Lab.UnderlayDevice);
        await LabWait.UntilAsync(
            async () => !(await FabricTool.RunAsync(node, "status")).Stdout.Contains(condition, StringComparison.Ordinal), "the condition ends");
        Assert.Contains(condition, node.Log, StringComparison.Ordinal);
        Assert.False(node.Agent!.HasExited);
    });
}

/// <summary>Nodes without any IPv4 address, whose agents are told nothing of the underlay.</summary>
public sealed class Ipv6OnlyLab : EndToEndLab
{
    public Ipv6OnlyLab()
        : base(2) => HasIpv6Underlay = true;

    protected override void Prepare(EndToEndNode node)
    {
        node.Options.Remove("underlay-address");
        node.Namespace.Ip("-4", "address", "flush", "dev", node.Lab.UnderlayDevice);
        node.Namespace.Ip("-6", "route", "add", "default", "dev", node.Lab.UnderlayDevice);
    }
}

[Trait("Tier", "release")]
public sealed class Ipv6OnlyUnderlayTests(Ipv6OnlyLab lab) : IClassFixture<Ipv6OnlyLab>
{
    [SkippableFact]
    public Task Agents_start_by_themselves_and_their_pods_reach_each_other() => lab.TestAsync(async () =>
    {
        using var here = await lab.First.AddPodAsync();
        using var there = await lab.Second.AddPodAsync();
        LabWait.Until(() => here.Pings(there.Address), "the other node's pod answers");
        var bridge = (await lab.First.StateAsync()).Bridge.Configured!;
        Assert.Equal($"{lab.First.Lab.AddressV6}", Assert.Single(bridge.Vteps).ToString());
        Assert.Equal(1430, bridge.MtuBytes);
    });
}
