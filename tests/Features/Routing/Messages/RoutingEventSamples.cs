using Fabric.Routing;
using static Fabric.Messages.Tests.NodeEventSamples;

namespace Fabric.Messages.Tests;

internal sealed class RoutingEventSamples : IEventSamples
{
    public Dictionary<string, IEvent> ByFixture => new()
    {
        ["cluster-event-observed-1.routing"] = Routing(),
        ["routing-changed-1"] = Routing(),
        ["routing-changed-1.prefixes"] = Routing() with { Paths = [Routing().Paths[0] with { CarriesPrefixes = true }] },
    };

    private static RoutingChanged Routing() => new(RoutingMode.Hybrid,
        [
            new PeerRoute(new NodeName("node-b"), Cidr.Parse("10.244.4.0/24"), PathKind.Direct, null),
            new PeerRoute(new NodeName("node-c"), Cidr.Parse("10.244.5.0/24"), PathKind.Fallback, "direct probes get no reply"),
        ],
        [Cidr.Parse("10.244.6.0/24")]) { Source = RoutingChanged.Stream(OwnNode), SequenceNr = 2 };
}
