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

    /// <summary>A request from the peer can spoil an attempt, and the peer may send a second one.</summary>
    private const int MaxAttempts = 3;

    private const NeighbourStates StaticStates = NeighbourStates.Permanent | NeighbourStates.NoArp;

    /// <returns>The reason of each failure.</returns>
    public static ImmutableArray<string> Send(ImmutableArray<IpAddress> addresses) => Send(addresses, SendDatagram);

    /// <inheritdoc cref="Send(ImmutableArray{IpAddress})"/>
    public static ImmutableArray<string> Send(ImmutableArray<IpAddress> addresses, Action<IPAddress> sendDatagram)
    {
        // Use a separate netlink socket, so that no ADD waits for this.
        using var netlink = RouteNetlink.Open();
        var failures = new Dictionary<IPAddress, string>();
        foreach (var family in addresses.GroupBy(address => address.NetFamily, address => address.ToIPAddress()))
        {
            var pending = family.ToList();
            var neighbors = ListDynamicEntries(netlink, family.Key);
            for (var attempt = 0; attempt < MaxAttempts && pending.Count > 0; attempt++)
            {
                foreach (var address in pending)
                {
                    try
                    {
                        Solicit(netlink, address, [.. neighbors[address]], sendDatagram);
                    }
                    catch (Exception e) when (e is NetlinkException or SocketException)
                    {
                        failures[address] = $"{address}: {e.Message}";
                    }
                }
                // Both ends of a new tunnel solicit at the same time. If the peer's request arrived just before the datagram, the kernel took the MAC
                // from it and did not ask, but Open vSwitch learns only from replies. Such an entry is unconfirmed, so solicit it again.
                neighbors = ListDynamicEntries(netlink, family.Key);
                pending.RemoveAll(address => failures.ContainsKey(address) || !neighbors[address].Any(IsUnconfirmed));
            }
        }
        return [.. failures.Values];
    }

    private static ILookup<IPAddress, Neighbour> ListDynamicEntries(RouteNetlink netlink, AddressFamily family) =>
        netlink.ListNeighbours(family).Where(n => n.Mac is not null && (n.State & StaticStates) == 0).ToLookup(n => n.Address);

    private static bool IsUnconfirmed(Neighbour entry) => entry.State is NeighbourStates.Stale or NeighbourStates.Delay;

    private static void Solicit(RouteNetlink netlink, IPAddress address, Neighbour[] entries, Action<IPAddress> sendDatagram)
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
        sendDatagram(address);
    }

    public static void SendDatagram(IPAddress address)
    {
        using var socket = new Socket(address.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        socket.SendTo([], new IPEndPoint(address, DiscardPort));
    }
}
