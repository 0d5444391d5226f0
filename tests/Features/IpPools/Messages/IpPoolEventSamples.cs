using Fabric.Entities;
using Fabric.IpPools;

namespace Fabric.Messages.Tests;

internal sealed class IpPoolEventSamples : IEventSamples
{
    private static readonly IpPool s_pool = new("databases", PoolAllocation.Persistent,
        [new NetworkSubnet(Cidr.Parse("10.60.0.0/24"), IpAddress.Parse("10.60.0.1"), [], 28)], new PoolSelection("team=data", Priority: 10), Masquerade: false);

    public Dictionary<string, IEvent> ByFixture => new()
    {
        ["ip-pools-changed-1"] = new IpPoolsChanged([s_pool], ["shop"], [RouteTo("node-b")], [RouteTo("node-c")])
        {
            Source = IpPoolsChanged.Stream(NodeEventSamples.OwnNode), SequenceNr = 2,
        },
    };

    private static RoutedPrefix RouteTo(string node) => new(Cidr.Parse("10.60.0.2/32"), new NodeName(node), s_pool.Name, "default/db-0");
}
