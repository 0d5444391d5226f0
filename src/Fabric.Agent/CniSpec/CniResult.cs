using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>The result of a successful ADD in the newest version's format. The writer omits fields that an older version lacks.</summary>
public sealed record CniResult(
    ImmutableArray<CniInterface> Interfaces, ImmutableArray<CniIp> Ips, ImmutableArray<CniRoute> Routes, CniDns Dns)
{
    /// <summary>This result added to that of the plugins before it (CNI SPEC 1.1, "prevResult").</summary>
    /// <remarks>Existing entries are not added again, so a result that comes back as prevResult stays the same.</remarks>
    public CniResult MergeInto(CniResult? previous)
    {
        if (previous is null)
            return this;
        var interfaces = previous.Interfaces.ToList();
        var positions = Interfaces.Select(added =>
        {
            var position = interfaces.FindIndex(i => i.Name == added.Name && i.Sandbox == added.Sandbox);
            if (position < 0)
            {
                interfaces.Add(added);
                return interfaces.Count - 1;
            }
            interfaces[position] = added;
            return position;
        }).ToArray();
        // Without a list of interfaces an index refers to nothing. Drop it, or it would refer to an interface that is added here.
        var before = previous.Interfaces.IsEmpty ? previous.Ips.Select(ip => ip with { Interface = null }) : previous.Ips;
        return new CniResult(
            [.. interfaces],
            [.. before.Union(Ips.Select(ip => ip with { Interface = ip.Interface is { } index ? positions[index] : null }))],
            [.. previous.Routes.Union(Routes)],
            Dns.MergeInto(previous.Dns));
    }

    // An ImmutableArray compares by reference, and a result is a value.
    public bool Equals(CniResult? other) => other is not null
        && Interfaces.SequenceEqual(other.Interfaces)
        && Ips.SequenceEqual(other.Ips)
        && Routes.SequenceEqual(other.Routes)
        && Dns.Equals(other.Dns);

    public override int GetHashCode() => HashCode.Combine(Interfaces.Length, Ips.Length, Routes.Length, Dns);
}

/// <summary>An interface of a result.</summary>
/// <param name="Mac">As the plugin wrote it, empty where there is none: not every plugin reports a 48-bit address.</param>
/// <param name="Sandbox">The namespace's path; empty for an interface of the node.</param>
/// <param name="MtuBytes">0 if unknown. Since 1.1.0.</param>
/// <param name="SocketPath">Since 1.1.0.</param>
/// <param name="PciId">Since 1.1.0.</param>
public sealed record CniInterface(
    string Name, string Mac, string Sandbox, int MtuBytes = 0, string SocketPath = "", string PciId = "");

/// <summary>An address of a result.</summary>
/// <param name="Interface">Index into the result's interfaces; null in an IPAM plugin's result.</param>
public sealed record CniIp(AddressPrefix Address, IpAddress? Gateway, int? Interface);

/// <summary>A route of a result. The numeric fields exist since 1.1.0, and are null where the plugin omits them.</summary>
/// <param name="Scope">As in rtnetlink(7): 0 global, 253 link, 254 host.</param>
public sealed record CniRoute(
    Cidr Destination, IpAddress? Gateway, int? MtuBytes = null, int? AdvMss = null, int? Priority = null,
    int? Table = null, int? Scope = null);
