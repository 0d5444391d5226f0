using System.Net;

namespace Fabric.Linux.Route;

/// <summary>An address on a link (struct ifaddrmsg, rtnetlink(7)).</summary>
public sealed record InterfaceAddress
{
    /// <summary>The link's index.</summary>
    public required int LinkIndex { get; init; }

    /// <summary>The IPv4 or IPv6 address.</summary>
    public required IPAddress Address { get; init; }

    /// <summary>The length of its subnet's prefix: 0–32 or 0–128 bits.</summary>
    public required int PrefixLength { get; init; }

    /// <summary>The other side's address on a point-to-point link; null if there is none.</summary>
    public IPAddress? Peer { get; init; }

    /// <summary>Where it is valid.</summary>
    public AddressScope Scope { get; init; }

    /// <summary>Its flags; NoDad and NoPrefixRoute can be set, the others are the kernel's report.</summary>
    public AddressFlags Flags { get; init; }

    /// <summary>Whether its preferred lifetime is 0: the kernel never picks it as a source by itself.</summary>
    public bool IsDeprecated { get; init; }

    /// <summary>After how long, in whole seconds, the kernel deletes it; null: never.</summary>
    public TimeSpan? ValidFor { get; init; }

    /// <summary>The metric of the kernel's route to its subnet (IFA_RT_PRIORITY, Linux 4.18); 0: the kernel's own choice.</summary>
    public uint Metric { get; init; }
}

/// <summary>The scope of an address or a route (RT_SCOPE_*, rtnetlink(7)).</summary>
public enum AddressScope : byte
{
    /// <summary>Everywhere.</summary>
    Universe = 0,

    /// <summary>Inside the site.</summary>
    Site = 200,

    /// <summary>On the attached link.</summary>
    Link = 253,

    /// <summary>In this host.</summary>
    Host = 254,

    /// <summary>The destination does not exist.</summary>
    Nowhere = 255,
}

/// <summary>Address flags (IFA_F_*, linux/if_addr.h).</summary>
[Flags]
public enum AddressFlags : uint
{
    /// <summary>No flag.</summary>
    None = 0,

    /// <summary>A secondary (IPv4) or temporary (IPv6) address.</summary>
    Secondary = 0x01,

    /// <summary>Usable at once, without duplicate address detection; IPv6 only.</summary>
    NoDad = 0x02,

    /// <summary>Duplicate address detection found another holder.</summary>
    DadFailed = 0x08,

    /// <summary>Its preferred lifetime has passed.</summary>
    Deprecated = 0x20,

    /// <summary>Duplicate address detection is under way.</summary>
    Tentative = 0x40,

    /// <summary>Has no limited lifetime.</summary>
    Permanent = 0x80,

    /// <summary>The kernel makes no route to the subnet.</summary>
    NoPrefixRoute = 0x200,
}
