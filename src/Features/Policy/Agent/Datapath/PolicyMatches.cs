using Fabric.Datapath.Pipeline;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Policy.Agent;

/// <summary>Matches on the original direction of a packet's connection. Replies and ICMP errors match like the connection's first packet.</summary>
public static class PolicyMatches
{
    // The original-direction fields exist only for a packet that belongs to a tracked connection.
    private static readonly Match Tracked = Match.Any.CtState(CtStates.Trk, CtStates.Inv);

    /// <summary>The pod that a rule selects.</summary>
    internal static Match SelectedPod(PolicyDirection direction, Vni network, IpAddress address)
    {
        var hostCidr = new Cidr(address, address.Width);
        return (direction == PolicyDirection.Egress ? CtSource(hostCidr) : CtDestination(hostCidr)).Reg(RegisterLayout.Network, network.Value);
    }

    /// <summary>The peer, which is in the same network as the selected pod.</summary>
    internal static Match Peer(PolicyDirection direction, Cidr block) => direction == PolicyDirection.Egress ? CtDestination(block) : CtSource(block);

    /// <summary>The packets of a pod's connections to one address and port, except the first.</summary>
    internal static Match Existing(Vni network, ConnectionTuple connection)
    {
        var fromPod = SelectedPod(PolicyDirection.Egress, network, connection.Source).CtState(CtStates.Trk, CtStates.Inv | CtStates.New);
        var target = connection.Target.ToIPAddress();
        return (connection.Target.IsV6 ? fromPod.CtIpv6Dst(target) : fromPod.CtNwDst(target)).CtNwProto(connection.Protocol).CtTpDst(connection.Port);
    }

    /// <summary>Matches only on destination ports, in both address families.</summary>
    internal static IEnumerable<Match> Ports(PortRange ports) => ports is { IsIcmp: true, IsAll: false } ? IcmpTypes(ports) : Tracked.ToPorts(ports);

    /// <summary>The fragments of a protocol's packets, except the first.</summary>
    internal static Match LaterFragments(bool v6, byte protocol) => (v6 ? Tracked.Ipv6() : Tracked.Ip()).LaterFragments(protocol);

    /// <summary>Restricts a match, which must name an address family, to a protocol's fragments after the first.</summary>
    internal static Match LaterFragments(this Match match, byte protocol) => match.CtNwProto(protocol).IpFrag(IpFragment.Later);

    /// <summary>The match with destination ports; one match for each aligned part of the range.</summary>
    internal static IEnumerable<Match> ToPorts(this Match match, PortRange? ports)
    {
        if (ports is not { } range)
            return [match];
        match = match.CtNwProto(range.Protocol);
        return range.IsAll ? [match] : SplitIntoMasks(range.First, range.Last).Select(part => match.CtTpDst(part.Value, part.Mask));
    }

    /// <summary>Conntrack stores the type of a connection's request as its source port.</summary>
    private static IEnumerable<Match> IcmpTypes(PortRange types)
    {
        var icmp = (types.Protocol == PortRange.Icmpv6 ? Tracked.Ipv6() : Tracked.Ip()).CtNwProto(types.Protocol);
        // On the userspace datapath, all later fragments appear to have type 0.
        return SplitIntoMasks(types.First, types.Last)
            .Select(part => (part.Value == 0 ? icmp.IpFrag(IpFragment.NotLater) : icmp).CtTpSrc(part.Value, part.Mask));
    }

    private static Match CtSource(Cidr block) => block.IsV6
        ? Tracked.Ipv6().CtIpv6Src(block.Network.ToIPAddress(), block.PrefixLength)
        : Tracked.Ip().CtNwSrc(block.Network.ToIPAddress(), block.PrefixLength);

    private static Match CtDestination(Cidr block) => block.IsV6
        ? Tracked.Ipv6().CtIpv6Dst(block.Network.ToIPAddress(), block.PrefixLength)
        : Tracked.Ip().CtNwDst(block.Network.ToIPAddress(), block.PrefixLength);

    /// <summary>Splits a port range into the fewest value/mask pairs.</summary>
    public static IEnumerable<(ushort Value, ushort Mask)> SplitIntoMasks(int first, int last)
    {
        while (first <= last)
        {
            var size = first == 0 ? 0x1_0000 : first & -first;
            while (first + size - 1 > last)
                size >>= 1;
            yield return ((ushort)first, (ushort)~(size - 1));
            first += size;
        }
    }
}
