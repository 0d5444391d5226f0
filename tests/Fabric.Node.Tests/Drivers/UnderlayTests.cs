using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Node.Tests.Kubernetes;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Node.Tests.Drivers;

/// <summary>What the agent finds out about a machine's underlay, on namespaces with one wire or two.</summary>
public sealed class UnderlayTests
{
    [SkippableTheory]
    [InlineData("lo", "10.9.0.1/32")]
    [InlineData("fabt-inner", "10.9.0.1/24")]
    [InlineData("fabt-wire", "10.9.0.1/32")]
    public void The_MTU_is_that_of_the_outgoing_device_whichever_device_has_the_address(string holder, string address)
    {
        using var machine = Machine(("fabt-inner", 1500), ("fabt-wire", 1400));
        machine.Ip("address", "add", address, "dev", holder);
        machine.Ip("address", "add", "10.1.0.1/24", "dev", "fabt-wire");
        machine.Ip("route", "add", "default", "via", "10.1.0.254");

        Assert.Equal(new UnderlayPath(1400, "fabt-wire (MTU 1400)"), Mtu(machine, "10.9.0.1").Smallest);
        var toPeer = new UnderlayPath(1400, "fabt-wire (MTU 1400)");
        Assert.Equal(new UnderlayMtu(toPeer, toPeer, HasKnownPeers: true), Mtu(machine, "10.9.0.1", "10.20.0.1"));
    }

    [SkippableFact]
    public void The_MTU_is_the_smallest_of_the_routes_to_peers_and_ignores_the_default_route()
    {
        using var machine = Machine(("fabt-public", 1300), ("fabt-wire", 9000));
        machine.Ip("address", "add", "10.1.0.1/24", "dev", "fabt-wire");
        machine.Ip("address", "add", "10.2.0.1/24", "dev", "fabt-public");
        machine.Ip("route", "add", "default", "via", "10.2.0.254");
        machine.Ip("route", "add", "10.3.0.0/16", "via", "10.1.0.254", "mtu", "1450");

        // Nobody knows yet where the peers will be: 1300 bytes arrive in any case, and more than 9000 in none.
        var unknown = Mtu(machine, "10.1.0.1");
        Assert.Equal((1300, 9000), (unknown.Smallest.MtuBytes, unknown.Largest.MtuBytes));
        Assert.Equal(9000, Mtu(machine, "10.1.0.1", "10.1.0.2").Smallest.MtuBytes);
        var far = Mtu(machine, "10.1.0.1", "10.1.0.2", "10.3.0.2");
        Assert.Equal(new UnderlayPath(1450, "the route to 10.3.0.2/32 via 10.1.0.254 dev fabt-wire (MTU 1450)"), far.Smallest);
        Assert.Equal(far.Smallest, far.Largest);
    }

    [SkippableFact]
    public void A_rule_for_the_nodes_address_chooses_the_route()
    {
        using var machine = Machine(("fabt-public", 1500), ("fabt-wire", 1400));
        machine.Ip("address", "add", "10.1.0.1/24", "dev", "fabt-wire");
        machine.Ip("address", "add", "10.2.0.1/24", "dev", "fabt-public");
        machine.Ip("route", "add", "default", "via", "10.2.0.254");
        machine.Ip("route", "add", "default", "via", "10.1.0.254", "table", "100");
        machine.Ip("rule", "add", "from", "10.1.0.1", "lookup", "100");

        Assert.Equal(1400, Mtu(machine, "10.1.0.1", "10.3.0.2").Smallest.MtuBytes);
        Assert.Equal(1500, Mtu(machine, "10.2.0.1", "10.3.0.2").Smallest.MtuBytes);
    }

    [SkippableFact]
    public void For_an_address_on_lo_without_a_default_route_every_route_is_a_candidate_path()
    {
        using var machine = Machine(("fabt-spine1", 9000), ("fabt-spine2", 8000));
        machine.Ip("address", "add", "10.9.0.1/32", "dev", "lo");
        Assert.Equal(1500, Mtu(machine, "10.9.0.1").Largest.MtuBytes);

        machine.Ip("address", "add", "10.1.0.1/31", "dev", "fabt-spine1");
        machine.Ip("address", "add", "10.1.1.1/31", "dev", "fabt-spine2");

        var mtu = Mtu(machine, "10.9.0.1");
        Assert.Equal((8000, 9000), (mtu.Smallest.MtuBytes, mtu.Largest.MtuBytes));
    }

    [SkippableFact]
    public void An_address_that_no_interface_holds_is_refused()
    {
        using var machine = Machine();
        var refusal = Assert.Throws<AgentException>(() => Mtu(machine, "10.1.0.1"));
        Assert.Equal("--underlay-address 10.1.0.1 is not an address of this machine", refusal.Message);
    }

    [SkippableFact]
    public void The_nodes_address_is_the_source_of_the_default_route_of_either_family()
    {
        using var machine = Machine(("fabt-wire", 1500));
        machine.Ip("address", "add", "2001:db8:1::5/64", "dev", "fabt-wire", "nodad");
        machine.Ip("address", "add", "10.1.0.1/24", "dev", "fabt-wire");
        Assert.Equal("--underlay-address is not set, and there is neither an IPv4 nor an IPv6 default route to take it from",
            Assert.Throws<AgentException>(() => In(machine, Underlay.DefaultAddress)).Message);

        machine.Ip("route", "add", "default", "via", "2001:db8:1::1");
        Assert.Equal(Address("2001:db8:1::5"), Assert.Single(In(machine, Underlay.DefaultAddress)));

        machine.Ip("route", "add", "default", "via", "10.1.0.254");
        Assert.Equal(Address("10.1.0.1"), Assert.Single(In(machine, Underlay.DefaultAddress)));
    }

    [SkippableFact]
    public void A_link_local_address_is_not_chosen_as_the_underlay_address()
    {
        using var machine = Machine(("fabt-wire", 1500));
        machine.Ip("address", "add", "fe80::5/64", "dev", "fabt-wire", "nodad");
        machine.Ip("route", "add", "default", "via", "fe80::1", "dev", "fabt-wire");
        Assert.Throws<AgentException>(() => In(machine, Underlay.DefaultAddress));
    }

    [SkippableFact]
    public void A_temporary_address_is_not_chosen_as_a_tunnel_endpoint()
    {
        using var machine = Machine(("fabt-wire", 1500));
        machine.Run("sh", "-c", "cd /proc/sys/net/ipv6/conf/fabt-wire; echo 0 > accept_dad; echo 2 > use_tempaddr");
        // The kernel derives a temporary address from each that has this flag, and prefers it as a source.
        machine.Ip("address", "add", "2001:db8:1::5/64", "dev", "fabt-wire", "nodad", "mngtmpaddr");
        machine.Ip("route", "add", "default", "via", "2001:db8:1::1");
        Assert.Contains("temporary", machine.Ip("address", "show", "dev", "fabt-wire"), StringComparison.Ordinal);
        Assert.Equal(Address("2001:db8:1::5"), Assert.Single(In(machine, Underlay.DefaultAddress)));
    }

    [SkippableTheory]
    [InlineData("10.1.0.1", "10.2.0.1", "the Node object names 10.2.0.1 as this node's address, and not 10.1.0.1")]
    [InlineData("10.1.0.1", "10.1.0.1 2001:db8::1", "the Node object names 10.1.0.1, 2001:db8::1 as this node's address, and not 10.1.0.1")]
    [InlineData("10.9.0.9", "10.2.0.1", "10.9.0.9 is no longer an address of this machine; the new address is 10.2.0.1")]
    // It names none yet, or also the present one, or another machine's.
    [InlineData("10.1.0.1", "", null)]
    [InlineData("10.1.0.1", "10.2.0.1 10.1.0.1", null)]
    [InlineData("10.1.0.1", "10.9.0.9", null)]
    public async Task Tunnels_move_to_the_address_that_the_Node_object_names(string end, string named, string? change)
    {
        using var machine = Machine(("fabt-wire", 1500));
        foreach (var address in (string[])["10.1.0.1/24", "10.2.0.1/24", "2001:db8::1/64"])
            machine.Ip("address", "add", address, "dev", "fabt-wire");
        machine.Ip("route", "add", "default", "via", "10.1.0.254");
        var node = SampleOptions.Parameters("node-a") with { Vteps = [Address(end)] };
        ImmutableArray<IpAddress> addresses = [.. named.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Address)];
        Assert.Equal((change, null), await LookAsync(node.Options));
        Assert.Null((await LookAsync(node.Options with { UnderlayAddresses = node.Vteps })).Change);

        async Task<(string? Change, string? Fault)> LookAsync(NodeOptions options)
        {
            await using var loop = new EventLoop("fab-t loop", _ => { });
            var watch = await loop.RunAsync(() => Task.FromResult(
                new UnderlayWatch(options, node, new WorkQueues(TimeProvider.System), NullLogger<UnderlayWatch>.Instance)));
            return In(machine, () => watch.Check([], addresses));
        }
    }

    [SkippableTheory]
    [InlineData("10.1.0.1", "", false)]
    [InlineData("10.1.0.2", "", true)]
    [InlineData("10.2.0.1", "", true)]
    [InlineData("10.2.0.1", "10.2.0.7", false)]
    [InlineData("10.2.0.1", "10.2.0.7 10.9.0.9", true)]
    [InlineData("fd00:1::1", "10.9.0.9", false)]
    public void Flows_set_the_tunnels_source_if_routing_would_choose_another(string end, string peers, bool isNeeded)
    {
        using var machine = Machine(("fabt-wire", 1500));
        foreach (var address in (string[])["10.1.0.1/24", "10.1.0.2/24", "10.2.0.1/24", "fd00:1::1/64"])
            machine.Ip("address", "add", address, "dev", "fabt-wire");
        machine.Ip("route", "add", "default", "via", "10.1.0.254");
        Assert.Equal(isNeeded, In(machine, () =>
            Underlay.NeedsExplicitSource([Address(end)], [.. peers.Split(' ', StringSplitOptions.RemoveEmptyEntries).Select(Address)])));
    }

    private static UnderlayMtu Mtu(LabNamespace machine, string own, params string[] peers) =>
        In(machine, () => Underlay.FindMtu([Address(own)], [.. peers.Select(Address)]));

    private static T In<T>(LabNamespace machine, Func<T> ask)
    {
        using var handle = NetworkNamespace.Open(machine.NetnsPath);
        return handle.Run(ask);
    }

    private static IpAddress Address(string text) => IpAddress.Parse(text, CultureInfo.InvariantCulture);

    /// <summary>A machine with these devices, each of them up and one end of a cable.</summary>
    private static LabNamespace Machine(params (string Name, int MtuBytes)[] devices)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        var machine = LabNamespace.Create("machine", ipv6: true);
        foreach (var (name, mtu) in devices)
        {
            machine.Ip("link", "add", name, "mtu", $"{mtu}", "type", "veth", "peer", "name", $"{name}-p", "mtu", $"{mtu}");
            machine.Ip("link", "set", $"{name}-p", "up");
            machine.Ip("link", "set", name, "up");
        }
        return machine;
    }
}
