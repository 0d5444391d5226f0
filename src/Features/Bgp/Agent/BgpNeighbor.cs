using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Bgp.Agent;

/// <summary>The settings of one BGP session.</summary>
/// <param name="Address">Null for an unnumbered session, which has <paramref name="Interface"/>.</param>
/// <param name="PeerAsn">Null accepts any AS other than the local one.</param>
internal sealed record BgpNeighbor(string Name, IpAddress? Address, InterfaceName? Interface, uint? PeerAsn, uint LocalAsn)
{
    /// <summary>The default hold time is RFC 4271's suggestion. The restart time is the usual one in RFC 4724 implementations.</summary>
    public const uint DefaultPort = 179, DefaultHoldSeconds = 90, DefaultRestartSeconds = 120;

    public uint Port { get; init; } = DefaultPort;

    /// <summary>The TTL of an eBGP multihop session; null: the router is on a link of the node.</summary>
    public uint? MultihopTtl { get; init; }

    public IpAddress? Source { get; init; }

    /// <summary>The global IPv6 next hop of a session that has no such address itself; null leaves it to the speaker.</summary>
    public IpAddress? Ipv6NextHop { get; init; }

    public uint HoldSeconds { get; init; } = DefaultHoldSeconds;

    /// <summary>The routes' families: false is IPv4, true IPv6.</summary>
    public ImmutableArray<bool> Families { get; init; } = [];

    public BgpPassword? Password { get; init; }

    /// <summary>Null: no graceful restart.</summary>
    public uint? RestartSeconds { get; init; }

    public BfdTimers? Bfd { get; init; }

    /// <summary>The prefixes that the node accepts from this peer.</summary>
    public ImmutableArray<PrefixRange> AcceptedPrefixes { get; init; } = [];

    /// <summary>The address or interface. A node has at most one session with each.</summary>
    public string Key => Address?.ToString() ?? Interface!.Value.Value;

    public bool IsInternal => PeerAsn == LocalAsn;

    /// <summary>Whether it has an IPv6 address, and carries IPv4 routes with an IPv6 next hop (RFC 8950). An unnumbered session does that anyway.</summary>
    public bool HasExtendedNextHop => Address is { IsV6: true } && Families.Any(isV6 => !isV6);
}

internal sealed record BfdTimers(uint IntervalMilliseconds, uint Multiplier);

/// <summary>A prefix, and those inside it up to a length.</summary>
internal sealed record PrefixRange(Cidr Prefix, int MaxLength);

/// <summary>A TCP MD5 password, which no log or message prints by accident.</summary>
internal sealed record BgpPassword(string Secret)
{
    public override string ToString() => "(hidden)";
}
