using Fabric.Entities;
using Fabric.Messages;
using static Fabric.Entities.NodeNetworks;

namespace Fabric.Node.Tests;

public sealed class NodeNetworksTests
{
    private static readonly NetworkSubnet s_subnet = new(Cidr.Parse("10.9.0.0/24"), IpAddress.Parse("10.9.0.1"), [], 26);

    private readonly EntitySpec<State> _networks = new(new NodeNetworks());

    [Fact]
    public void A_network_is_joined_once_and_keeps_its_zone_when_its_block_changes()
    {
        Assert.Equal(2, Joined("blue").ConntrackZone);
        Assert.Empty(_networks.Events(Join("blue")));
        Assert.Equal(2, Joined("blue", "10.9.0.64/26").ConntrackZone);
        _networks.StateSurvivesItsSnapshot();
    }

    [Fact]
    public void An_uplink_survives_a_block_change_until_it_is_removed()
    {
        var (blue, uplink) = (new NetworkName("blue"), new NetworkUplink(new InterfaceName("eth1"), new OfPort(3), 100));
        Assert.Equal(uplink, Assert.IsType<NetworkEvent.NetworkJoined>(Assert.Single(_networks.Events(Join("blue") with { Uplink = uplink }))).Uplink);
        Assert.Equal(uplink, Joined("blue", "10.9.0.64/26").Uplink);
        Assert.Empty(_networks.Events(new Command.SetUplink(blue, uplink)));
        Assert.Null(Assert.IsType<NetworkEvent.NetworkJoined>(Assert.Single(_networks.Events(new Command.SetUplink(blue, null)))).Uplink);
        Assert.Empty(_networks.Events(new Command.SetUplink(new NetworkName("red"), uplink)));
        _networks.StateSurvivesItsSnapshot();
    }

    [Fact]
    public void Transit_pods_are_recorded_once_and_survive_a_block_change()
    {
        var transit = new TransitPod("default/sfc", "default/slb", new NodeName("node-b"), new MacAddress(1), IpAddress.Parse("10.9.0.70"), []);
        Joined("blue");
        Assert.Single(_networks.Events(new Command.SetTransits(new NetworkName("blue"), [transit])));
        Assert.Empty(_networks.Events(new Command.SetTransits(new NetworkName("blue"), [transit with { Sources = [] }])));
        Assert.Equal(transit, Assert.Single(Joined("blue", "10.9.0.64/26").Transits!.Value));
        Assert.Null(Assert.IsType<NetworkEvent.NetworkJoined>(Assert.Single(_networks.Events(new Command.SetTransits(new NetworkName("blue"), [])))).Transits);
        Assert.Empty(_networks.Events(new Command.SetTransits(new NetworkName("red"), [transit])));
    }

    [Fact]
    public void A_write_with_an_unknown_outcome_is_repeated()
    {
        Joined("blue");
        Assert.Single(_networks.Events(Join("blue") with { IsConfirmed = true }));
    }

    [Fact]
    public void No_two_networks_share_a_zone_and_a_released_zone_is_not_reused_soon()
    {
        Assert.Equal((2, 3), (Joined("blue").ConntrackZone, Joined("red").ConntrackZone));
        Assert.Single(_networks.Events(new Command.Leave(new NetworkName("blue"), "its last pod is gone")));
        Assert.Empty(_networks.Events(new Command.Leave(new NetworkName("blue"), "its last pod is gone")));
        Assert.Equal(4, Joined("green").ConntrackZone);
        _networks.Given(new NetworkEvent.NetworkJoined(new NetworkName("last"), new Vni(9), LastZone, [s_subnet], []));
        Assert.Equal(2, Joined("grey").ConntrackZone);
        Assert.Equal(5, Joined("white").ConntrackZone);
    }

    [Fact]
    public void A_change_to_an_older_network_does_not_make_a_released_zone_the_next_one()
    {
        Assert.Equal((2, 3), (Joined("blue").ConntrackZone, Joined("red").ConntrackZone));
        _networks.Events(new Command.Leave(new NetworkName("red"), "its last pod is gone"));
        Assert.Equal(2, Joined("blue", "10.9.0.64/26").ConntrackZone);

        Assert.Equal(4, Joined("green").ConntrackZone);
    }

    [Fact]
    public void Routed_networks_share_a_zone_and_no_isolated_one_has_it()
    {
        Assert.Equal(2, Joined("alone").ConntrackZone);
        Assert.Equal((3, 3), (Routed("left").ConntrackZone, Routed("right").ConntrackZone));
        Assert.Equal(4, Joined("apart").ConntrackZone);
        Assert.Empty(_networks.Events(Join("left") with { IsRouted = true }));
        // A release that knows no routed networks may have lost that this one is.
        Assert.Equal(5, Joined("left").ConntrackZone);
        Assert.Equal(3, Routed("left").ConntrackZone);
        _networks.StateSurvivesItsSnapshot();

        NetworkEvent.NetworkJoined Routed(string name) =>
            Assert.IsType<NetworkEvent.NetworkJoined>(Assert.Single(_networks.Events(Join(name) with { IsRouted = true })));
    }

    [Fact]
    public void The_zones_of_the_default_network_and_of_Services_are_never_given()
    {
        _networks.Given(new NetworkEvent.NetworkJoined(new NetworkName("x"), new Vni(9), NodeNetworks.DefaultZone - 1, [s_subnet], []));
        Assert.Equal(NodeNetworks.MasqueradeZone + 1, Joined("blue").ConntrackZone);
        Assert.Equal(NodeNetworks.MasqueradeZone + 2, Assert.IsType<NetworkEvent.NetworkJoined>(Assert.Single(
            _networks.Events(Join("red") with { PreferredZone = NodeNetworks.DefaultZone }))).ConntrackZone);
    }

    [Fact]
    public void A_network_of_the_same_name_with_another_vni_is_not_mixed_with_the_old_one()
    {
        Joined("blue");
        Assert.Equal("network-made-anew", _networks.Refusal(Join("blue") with { Vni = new Vni(5000) }));
    }

    private NetworkEvent.NetworkJoined Joined(string name, string block = "10.9.0.0/26") =>
        Assert.IsType<NetworkEvent.NetworkJoined>(Assert.Single(_networks.Events(Join(name, block))));

    private static Command.Join Join(string name, string block = "10.9.0.0/26") =>
        new(new NetworkName(name), new Vni(4096), [s_subnet], [Cidr.Parse(block)]);
}
