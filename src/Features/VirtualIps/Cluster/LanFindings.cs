using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>What probes of the nodes' links have found about addresses that Fabric has not assigned.</summary>
/// <param name="OnLink">The addresses that a probe can ask for. The others are routed, and a router with proxy ARP might answer for all of them.</param>
/// <param name="Probed">Describes the machine that has each address; null if none has answered.</param>
public sealed record LanFindings(ImmutableArray<AddressRange> OnLink, ImmutableSortedDictionary<IpAddress, string?> Probed)
{
    private const int MaxNamed = 3;

    public static LanFindings None { get; } = new([], ImmutableSortedDictionary<IpAddress, string?>.Empty);

    public bool NeedsProbe(IpAddress address) => !Probed.ContainsKey(address) && OnLink.Any(range => range.Contains(address));

    /// <summary>The addresses of some ranges that other machines have.</summary>
    public List<IpAddress> TakenIn(ImmutableArray<AddressRange> ranges) =>
        [.. Probed.Where(entry => entry.Value is not null && ranges.Any(range => range.Contains(entry.Key))).Select(entry => entry.Key)];

    /// <summary>A clause to append to a message; empty if no address is taken.</summary>
    public string Describe(List<IpAddress> taken) => string.Concat(taken.Take(MaxNamed).Select(address => $"; {address} is in use by {Probed[address]}"))
        + (taken.Count > MaxNamed ? $"; other machines have {taken.Count - MaxNamed} more" : "");
}
