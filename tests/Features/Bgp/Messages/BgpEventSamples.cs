using Fabric.Bgp;
using static Fabric.Messages.Tests.NodeEventSamples;

namespace Fabric.Messages.Tests;

internal sealed class BgpEventSamples : IEventSamples
{
    public Dictionary<string, IEvent> ByFixture => new()
    {
        ["cluster-event-observed-1.bgp-session"] = Session(),
        ["bgp-session-changed-1"] = Session(),
        ["cluster-event-observed-1.bgp-routes"] = Routes(),
        ["bgp-routes-changed-1"] = Routes(),
        ["bgp-routes-changed-1.pool"] = Routes() with { Advertised = [new BgpRoute(Cidr.Parse("10.60.1.0/28"), BgpRouteKind.PodIPPool, "PodIPPool web", 7)] },
    };

    private static BgpSessionChanged Session() =>
        new(new BgpSession("tor", "192.0.2.1", 64_512, 4_200_000_001, BgpSession.Established, null, "up", 1, [Cidr.Parse("198.51.100.0/24")], At), IsRemoved: false)
        {
            Source = BgpEvent.Stream(OwnNode), SequenceNr = 1,
        };

    private static BgpRoutesChanged Routes() => new([new BgpExport(7, ["public"], [new BgpTarget("tor", ["65000:7"], 200, [65_001])])],
        [new BgpRoute(Cidr.Parse("192.0.2.80/32"), BgpRouteKind.LoadBalancerIP, "Service default/web", 7)],
        [new BgpWithdrawal(Cidr.Parse("192.0.2.81/32"), "Service default/old has no ready endpoint")]) { Source = BgpEvent.Stream(OwnNode), SequenceNr = 2 };
}
