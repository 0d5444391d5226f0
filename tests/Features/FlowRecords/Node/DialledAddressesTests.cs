using Fabric.Entities;
using Fabric.FlowRecords.Agent;
using Fabric.Messages;
using static Fabric.History.Tests.Traffic.Flows;

namespace Fabric.Node.Tests.Traffic;

[Trait("Feature", "flow-records")]
public sealed class DialledAddressesTests
{
    [Theory]
    [InlineData("198.51.100.7", "192.0.2.80", "192.0.2.1")]
    [InlineData("2001:db8:100::7", "2001:db8::80", "2001:db8::1")]
    public void A_portal_stands_for_the_dialled_address_while_the_client_uses_only_one(string from, string loadBalancerIp, string nodeIp)
    {
        var (client, addresses, lifetime) = (IpAddress.Parse(from), new DialledAddresses(), TimeSpan.FromMinutes(5));
        var portal = ServicePortal.Subnet(client.IsV6).At(9);
        var inHost = new ConnectionKey(0, PortRange.Tcp, client, portal, 32770);
        var inBridge = new ConnectionKey(1, PortRange.Tcp, client, Web.Address, 8080) { OriginalTarget = (portal, 32770) };
        (IpAddress, ushort) loadBalancer = (IpAddress.Parse(loadBalancerIp), 80), nodePort = (IpAddress.Parse(nodeIp), 30080);

        addresses.Add(inHost with { OriginalTarget = loadBalancer }, Noon);
        Assert.Equal(loadBalancer, addresses.Find(inBridge));
        Assert.Null(addresses.Find(inBridge with { Source = Web.Address }));

        addresses.Add(inHost with { OriginalTarget = nodePort }, Noon.AddMinutes(4));
        Assert.Null(addresses.Find(inBridge));

        addresses.RemoveOlder(Noon.AddMinutes(6), lifetime);
        Assert.Equal(nodePort, addresses.Find(inBridge));
        addresses.RemoveOlder(Noon.AddMinutes(10), lifetime);
        Assert.Null(addresses.Find(inBridge));
    }
}
