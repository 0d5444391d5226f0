using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Finds the interface on which a virtual IP is announced.</summary>
/// <param name="links">The host's interfaces.</param>
/// <param name="hostAddresses">The host's own addresses.</param>
/// <param name="underlay">The node's underlay addresses.</param>
internal sealed class VirtualIpInterfaces(IEnumerable<Link> links, IEnumerable<InterfaceAddress> hostAddresses, ImmutableArray<IpAddress> underlay)
{
    private readonly Dictionary<int, Link> _links = links.ToDictionary(l => l.Index);
    private readonly ILookup<IpAddress, InterfaceAddress> _hostAddresses = hostAddresses.ToLookup(a => IpAddress.From(a.Address));

    /// <summary>The interface whose subnet contains the address, else the underlay interface.</summary>
    /// <param name="interfaces">If not null, the first of these interfaces is used instead. Those with a carrier are preferred in both cases.</param>
    /// <param name="fault">If there is none: why, and what to do.</param>
    public Link? Find(IpAddress address, ImmutableArray<string>? interfaces, out string fault)
    {
        fault = "";
        if (_hostAddresses[address].FirstOrDefault(a => LinkOf(a) is { } device && !LocalAddresses.IsServiceDevice(device)) is { } conflict)
        {
            var name = LinkOf(conflict)!.Name;
            fault = $"another program has already configured it on {name}: remove it from the pool, or from the host "
                + $"(ip address delete {conflict.Address}/{conflict.PrefixLength} dev {name})";
            return null;
        }
        if (interfaces is { } names)
        {
            var named = _links.Values.Where(l => names.Contains(l.Name)).OrderBy(l => !l.IsLowerUp).ThenBy(l => names.IndexOf(l.Name)).FirstOrDefault();
            fault = named is null ? $"the host has no interface {string.Join(" or ", names)}: correct spec.interfaces of the pool" : "";
            return named;
        }
        var bestMatch = _hostAddresses.SelectMany(a => a).Where(a => a.PrefixLength < address.Width && IsNotLoopback(a) && SubnetOf(a).Contains(address))
            .MaxBy(a => (LinkOf(a)!.IsLowerUp, a.PrefixLength));
        var chosen = bestMatch ?? underlay.OrderBy(u => u.IsV6 != address.IsV6).SelectMany(u => _hostAddresses[u]).FirstOrDefault(IsNotLoopback);
        if (chosen is null)
        {
            fault = "it is in no interface's subnet, and the node's underlay address is missing or on a loopback interface: "
                + "choose the pool's addresses from one of this host's subnets";
        }
        return chosen is null ? null : LinkOf(chosen);
    }

    /// <summary>The interface that announces a configured virtual IP; null if it is gone.</summary>
    public static Link? AnnouncerOf(InterfaceAddress configured, IReadOnlyDictionary<int, Link> links) =>
        links.GetValueOrDefault(configured.LinkIndex) is { } device ? links.GetValueOrDefault(ManagedAddress.AnnouncingIndexOf(device)) : null;

    private Link? LinkOf(InterfaceAddress address) => _links.GetValueOrDefault(address.LinkIndex);

    private bool IsNotLoopback(InterfaceAddress address) => LinkOf(address) is { } link && (link.Flags & LinkFlags.Loopback) == 0;

    private static Cidr SubnetOf(InterfaceAddress address) => new(IpAddress.From(address.Address), address.PrefixLength);
}
