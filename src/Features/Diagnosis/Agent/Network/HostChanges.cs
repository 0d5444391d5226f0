using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Diagnosis.Agent;

/// <summary>Turns the kernel's notifications into the <see cref="HostChange"/>s that can explain a failure. Not thread-safe.</summary>
/// <param name="isPodRange">Whether a destination lies in the pod network, whose routes are Fabric's.</param>
internal sealed class HostChanges(Func<Cidr, bool> isPodRange)
{
    private const int MaxLinks = 256, MaxPrefixes = 32, MaxAddresses = 256, MaxNeighbors = 8192;

    /// <summary>Fabric's own devices, and the ends of containers' links, which come and go all the time.</summary>
    private static readonly string[] s_ignoredPrefixes = [HostInterfaceName.Prefix, "veth", "ovs-", "kube-ipvs"];

    private readonly Dictionary<int, KnownLink> _links = [];
    private readonly Dictionary<(int Link, IPAddress Address), (MacAddress Mac, bool IsPermanent)> _neighbors = [];

    public IEnumerable<string> LinkNames => _links.Values.Select(link => link.State.Name);

    /// <returns>Null if the event is no news.</returns>
    public HostChange? Apply(NetworkNotification e, DateTimeOffset now) => e.Subject switch
    {
        Link link => OnLink(link, e.IsRemoval, now),
        InterfaceAddress address when _links.TryGetValue(address.LinkIndex, out var link) => OnAddress(link, address, e.IsRemoval, now),
        Route route => OnRoute(route, e.IsRemoval, now),
        RoutingRule { Mask: 0 } rule => new HostChange(now, e.IsRemoval ? HostChangeKind.RouteRemoved : HostChangeKind.RouteAdded, null)
        {
            Rule = $"{rule}", Prefixes = [RouteReader.PrefixOf(rule.Destination ?? Everything(rule.Family))],
        },
        Neighbour neighbor when !e.IsRemoval && _links.TryGetValue(neighbor.LinkIndex, out var link) => OnNeighbor(link, neighbor, now),
        _ => null,
    };

    private static IPNetwork Everything(AddressFamily family) => new(family == AddressFamily.InterNetworkV6 ? IPAddress.IPv6Any : IPAddress.Any, 0);

    private HostChange? OnLink(Link link, bool isRemoval, DateTimeOffset now)
    {
        if (!_links.TryGetValue(link.Index, out var known))
        {
            var isIgnored = link.Flags.HasFlag(LinkFlags.Loopback) || s_ignoredPrefixes.Any(prefix => link.Name.StartsWith(prefix, StringComparison.Ordinal));
            if (!isRemoval && !isIgnored && _links.Count < MaxLinks)
                _links[link.Index] = new KnownLink { State = link, HasBeenUp = link.IsLowerUp };
            return null;
        }
        if (isRemoval)
            _links.Remove(link.Index);
        var (before, isUp) = (known.State, link.IsLowerUp && !isRemoval);
        HostChangeKind? kind = before.IsLowerUp && !isUp ? HostChangeKind.LinkDown
            : !before.IsLowerUp && isUp && known.HasBeenUp ? HostChangeKind.LinkUp
            : isUp && before.MtuBytes != link.MtuBytes ? HostChangeKind.MtuChanged : null;
        (known.State, known.HasBeenUp) = (link, known.HasBeenUp || isUp);
        return kind is null ? null
            : new HostChange(now, kind.Value, link.Name) { Prefixes = [.. known.Prefixes], Value = kind == HostChangeKind.MtuChanged ? link.MtuBytes : 0 };
    }

    private static HostChange? OnAddress(KnownLink link, InterfaceAddress address, bool isRemoval, DateTimeOffset now)
    {
        // The kernel also reports each renewal of a lifetime.
        var isNews = isRemoval ? link.Addresses.Remove(address.Address) : link.Addresses.Count < MaxAddresses && link.Addresses.Add(address.Address);
        if (!isNews || address.Address.IsIPv6LinkLocal)
            return null;
        var own = IpAddress.From(address.Address);
        return new HostChange(now, isRemoval ? HostChangeKind.AddressRemoved : HostChangeKind.AddressAdded, link.State.Name)
        {
            Address = own, Prefixes = isRemoval ? [.. link.Prefixes.Where(prefix => prefix.IsV6 == own.IsV6)] : null,
        };
    }

    private HostChange? OnRoute(Route route, bool isRemoval, DateTimeOffset now)
    {
        var (link, prefix) = (_links.GetValueOrDefault(route.LinkIndex), RouteReader.PrefixOf(route.Destination));
        var isRejecting = route.Kind is >= RouteKind.Blackhole and <= RouteKind.Prohibit;
        var isForwarding = route.Kind == RouteKind.Unicast && (link is not null || route.LinkIndex == 0);
        if (!isRejecting && !isForwarding || route.Destination.BaseAddress.IsIPv6LinkLocal || isPodRange(prefix))
            return null;
        // A prefix stays when its route goes, because the kernel may report that before the link's change that caused it.
        if (link is not null && (link.Prefixes.Count < MaxPrefixes || route.Destination.PrefixLength == 0))
            link.Prefixes.Add(prefix);
        return new HostChange(now, isRemoval ? HostChangeKind.RouteRemoved : HostChangeKind.RouteAdded, link?.State.Name)
        {
            Prefixes = [prefix], Gateway = RouteReader.AddressOf(route.Gateway),
        };
    }

    private HostChange? OnNeighbor(KnownLink link, Neighbour neighbor, DateTimeOffset now)
    {
        if (neighbor.State == NeighbourStates.NoArp || RouteReader.MacOf(neighbor) is not { } mac)
            return null;
        var (key, isPermanent) = ((neighbor.LinkIndex, neighbor.Address), neighbor.State == NeighbourStates.Permanent);
        var isKnown = _neighbors.TryGetValue(key, out var before);
        if (_neighbors.Count == MaxNeighbors && !isKnown)
            _neighbors.Clear();
        _neighbors[key] = (mac, isPermanent);
        return (isKnown ? before.Mac == mac : !isPermanent) ? null : new HostChange(now, HostChangeKind.NeighborMoved, link.State.Name)
        {
            Address = IpAddress.From(neighbor.Address), Mac = mac, FormerMac = isKnown ? before.Mac : null, IsPermanent = isPermanent,
        };
    }

    private sealed class KnownLink
    {
        public required Link State { get; set; }

        public required bool HasBeenUp { get; set; }

        public HashSet<IPAddress> Addresses { get; } = [];

        public HashSet<Cidr> Prefixes { get; } = [];
    }
}
