using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>Rules treat the ports and the addresses between the bounds that they name alike, so one of each range is tried.</summary>
internal static class Probes
{
    public static ImmutableArray<PortRange> AllPorts { get; } = [PortRange.All(PortRange.Tcp), PortRange.All(PortRange.Udp), PortRange.All(PortRange.Sctp)];

    /// <summary>All ports of all protocols, divided at the bounds of the named ones. ICMP is tried only where a rule names it.</summary>
    public static ImmutableArray<PortRange> SplitPorts(IReadOnlyCollection<PortRange> named) =>
    [
        .. from all in AllPorts
           let bounds = named.Where(port => port.Protocol == all.Protocol).SelectMany(port => new[] { port.First, port.Last + 1 })
               .Concat([all.First, all.Last + 1]).Distinct().Order().ToArray()
           from range in bounds.Zip(bounds.Skip(1))
           select new PortRange(all.Protocol, (ushort)range.First, (ushort)(range.Second - 1)),
        .. named.Where(port => port.IsIcmp).Distinct(),
    ];

    /// <summary>Merges adjacent and overlapping ranges.</summary>
    public static ImmutableArray<PortRange> JoinPorts(IEnumerable<PortRange> ports)
    {
        var joined = new List<PortRange>();
        foreach (var next in ports.Order())
        {
            if (joined is [.., var last] && last.Protocol == next.Protocol && last.Last + 1 >= next.First)
                joined[^1] = last with { Last = Math.Max(last.Last, next.Last) };
            else
                joined.Add(next);
        }
        return [.. joined];
    }

    /// <summary>The first address of each range between the bounds of the blocks, except those of pods and nodes.</summary>
    public static IEnumerable<IpAddress> ExternalAddresses(IEnumerable<Cidr> blocks, ClusterNodes nodes)
    {
        var bounds = blocks.Concat(nodes.Layout.ClusterCidrs).Where(block => nodes.Families.Contains(block.IsV6)).SelectMany(BoundsOf);
        var lowest = nodes.Families.Select(isV6 => isV6 ? IpAddress.V6(1) : IpAddress.V4(1));
        return lowest.Union(bounds).Where(address => address.Bits != 0 && !nodes.IsPodAddress(address) && nodes.OwnerOf(address) is null);

        static IpAddress[] BoundsOf(Cidr block) => block.Last == new Cidr(block.Network, 0).Last ? [block.Network] : [block.Network, block.Last.Plus(1)];
    }
}
