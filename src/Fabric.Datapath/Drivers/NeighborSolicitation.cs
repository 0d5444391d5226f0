using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Makes the kernel send an ARP request or a neighbor solicitation for each given address.</summary>
internal static class NeighborSolicitation
{
    /// <summary>RFC 863.</summary>
    private const int DiscardPort = 9;

    private const NeighbourStates StaticStates = NeighbourStates.Permanent | NeighbourStates.NoArp;

    /// <returns>The reason of each failure.</returns>
    public static ImmutableArray<string> Send(ImmutableArray<IpAddress> addresses)
    {
        // Use a separate netlink socket, so that no ADD waits for this.
        using var netlink = RouteNetlink.Open();
        var failures = ImmutableArray.CreateBuilder<string>();
        foreach (var family in addresses.GroupBy(address => address.NetFamily, address => address.ToIPAddress()))
        {
            var neighbors = netlink.ListNeighbours(family.Key).Where(n => n.Mac is not null && (n.State & StaticStates) == 0).ToLookup(n => n.Address);
            foreach (var address in family)
            {
                try
                {
                    Send(netlink, address, [.. neighbors[address]]);
                }
                catch (Exception e) when (e is NetlinkException or SocketException)
                {
                    failures.Add($"{address}: {e.Message}");
                }
            }
        }
        return failures.ToImmutable();
    }

    private static void Send(RouteNetlink netlink, IPAddress address, Neighbour[] entries)
    {
        var isV6 = address.AddressFamily == AddressFamily.InterNetworkV6;
        foreach (var entry in entries)
        {
            // A probe is unicast, and Linux leaves the link-layer address out of its answer to one (RFC 4861, 4.4), which makes the answer
            // useless to Open vSwitch. So delete the entry: an unknown neighbor is asked for by multicast.
            if (isV6)
                netlink.DeleteNeighbour(entry.LinkIndex, entry.Address);
            else
                netlink.ReplaceNeighbour(entry with { State = NeighbourStates.Probe });
        }
        if (entries.Length > 0 && !isV6)
            return;
        // The kernel has no entry for the address now, so sending any packet makes it resolve the address.
        using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.SendTo([], new IPEndPoint(address, DiscardPort));
    }
}
