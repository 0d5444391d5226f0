using System.Net;

namespace Fabric.Linux.Route;

/// <summary>A route with at most one next hop (struct rtmsg, rtnetlink(7)).</summary>
public sealed record Route
{
    /// <summary>The main table, 254.</summary>
    public const uint MainTable = 254;

    /// <summary>The destination prefix; 0.0.0.0/0 or ::/0 for the default route.</summary>
    public required IPNetwork Destination { get; init; }

    /// <summary>The link it leaves by; 0: the kernel derives it from the gateway.</summary>
    public int LinkIndex { get; init; }

    /// <summary>The next hop; null: the destination is on the link.</summary>
    public IPAddress? Gateway { get; init; }

    /// <summary>The gateway is on the link even if no subnet says so.</summary>
    public bool OnLink { get; init; }

    /// <summary>The address the kernel prefers as source.</summary>
    public IPAddress? Source { get; init; }

    /// <summary>The scope; null: link for an IPv4 route without gateway, otherwise universe.</summary>
    public AddressScope? Scope { get; init; }

    /// <summary>The routing table.</summary>
    public uint Table { get; init; } = MainTable;

    /// <summary>The priority, lower wins; null: 0 for IPv4, 1024 for IPv6.</summary>
    public uint? Metric { get; init; }

    /// <summary>The path MTU of the route in bytes; null: the link's.</summary>
    public int? MtuBytes { get; init; }

    /// <summary>The route's origin (RTPROT_*). The default is 4 (static); the kernel's own routes have 2.</summary>
    public byte Protocol { get; init; } = 4;

    /// <summary>What happens to a packet that matches.</summary>
    public RouteKind Kind { get; init; } = RouteKind.Unicast;
}

/// <summary>What a route does (RTN_*, rtnetlink(7)).</summary>
public enum RouteKind : byte
{
    /// <summary>Forwards to the next hop or the link.</summary>
    Unicast = 1,

    /// <summary>Delivers to this host; made by the kernel.</summary>
    Local = 2,

    /// <summary>An IPv4 broadcast address; made by the kernel.</summary>
    Broadcast = 3,

    /// <summary>An IPv6 anycast address; made by the kernel.</summary>
    Anycast = 4,

    /// <summary>A multicast route.</summary>
    Multicast = 5,

    /// <summary>Drops silently.</summary>
    Blackhole = 6,

    /// <summary>Answers ICMP unreachable.</summary>
    Unreachable = 7,

    /// <summary>Answers ICMP prohibited.</summary>
    Prohibit = 8,
}
