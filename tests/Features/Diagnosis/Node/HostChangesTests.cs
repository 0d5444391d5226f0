using System.Net;
using System.Net.NetworkInformation;
using Fabric.Diagnosis;
using Fabric.Diagnosis.Agent;
using Fabric.History.Tests.Traffic;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Node.Tests;

[Trait("Feature", "diagnosis")]
public sealed class HostChangesTests
{
    private static readonly IPAddress s_router = IPAddress.Parse("192.0.2.254");

    private readonly HostChanges _changes = new(Cidr.Parse("10.244.0.0/16").Contains);

    [Fact]
    public void A_link_that_goes_down_names_the_destinations_that_were_routed_through_it()
    {
        Assert.Null(Apply(LinkOf("eth0", isUp: true)));
        Apply(RouteTo("0.0.0.0/0"));
        Assert.Equal(HostChangeKind.RouteRemoved, Apply(RouteTo("0.0.0.0/0"), isRemoval: true)?.Kind);

        var down = Apply(LinkOf("eth0", isUp: false));

        Assert.Equal(("the link eth0 went down", true), ($"{down}", down!.Concerns(IpAddress.Parse("203.0.113.7"))));
    }

    [Fact]
    public void The_links_and_routes_of_pods_and_renewed_addresses_are_no_news()
    {
        Apply(LinkOf("veth12", isUp: true));
        Assert.Null(Apply(LinkOf("veth12", isUp: false)));

        Apply(LinkOf("eth0", isUp: true));
        var address = new InterfaceAddress { LinkIndex = 2, Address = IPAddress.Parse("192.0.2.1"), PrefixLength = 24 };
        Assert.Null(Apply(RouteTo("10.244.3.0/24")));
        Assert.Equal((HostChangeKind.AddressAdded, null), (Apply(address)?.Kind, Apply(address)));
    }

    [Fact]
    public void A_neighbor_is_news_when_its_MAC_address_changes()
    {
        Apply(LinkOf("eth0", isUp: true));

        var changes = new[] { "02-00-00-00-00-01", "02-00-00-00-00-01", "02-00-00-00-00-02" }
            .Select(mac => Apply(new Neighbour { LinkIndex = 2, Address = s_router, Mac = PhysicalAddress.Parse(mac), State = NeighbourStates.Reachable }));

        Assert.Equal("the MAC address of 192.0.2.254 on eth0 changed from 02:00:00:00:00:01 to 02:00:00:00:00:02",
            $"{Assert.Single(changes.OfType<HostChange>())}");
    }

    private static Route RouteTo(string prefix) => new() { Destination = IPNetwork.Parse(prefix), LinkIndex = 2, Gateway = s_router, Kind = RouteKind.Unicast };

    private static Link LinkOf(string name, bool isUp) => new()
    {
        Index = 2, Name = name, Mac = PhysicalAddress.None, MtuBytes = 1500, Flags = isUp ? LinkFlags.LowerUp : default, Alias = "", Kind = "", Group = 0,
        PeerIndex = 0, PeerNetnsId = null, MasterIndex = 0,
    };

    private HostChange? Apply(object subject, bool isRemoval = false) => _changes.Apply(new NetworkNotification(subject, isRemoval), Flows.Noon);
}
