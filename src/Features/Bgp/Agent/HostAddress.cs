using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Bgp.Agent;

/// <summary>A global address of one of the host's interfaces.</summary>
/// <param name="IsVirtual">Whether it is a virtual IP that this node announces at present.</param>
internal sealed record HostAddress(string Device, IpAddress Address, Cidr Subnet, bool IsVirtual)
{
    /// <summary>Permanent addresses come first.</summary>
    public static ImmutableArray<HostAddress> ReadAll()
    {
        using var host = RouteNetlink.Open();
        return
        [
            .. from linkAddresses in host.ListAddresses().Where(a => a.Scope == AddressScope.Universe).GroupBy(a => a.LinkIndex)
               let device = host.FindLink(linkAddresses.Key)?.Name
               where device is not null
               from found in linkAddresses
               let address = IpAddress.From(found.Address)
               orderby found.ValidFor is not null, address
               select new HostAddress(device, address, new Cidr(address, found.PrefixLength), ManagedAddress.IsVirtualIp(found)),
        ];
    }
}
