using System.Net;
using System.Net.Sockets;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Conntrack;

/// <summary>The kernel's conntrack table of a namespace.</summary>
/// <remarks>
/// The host's NAT keeps its translations in zone 0. Other zones belong to the kernel datapath of Open vSwitch, and only the methods that take zones or
/// whole entries touch them. Each search reads the whole table, so it takes milliseconds even if there are few connections. Thread-safe.
/// </remarks>
public sealed class HostConnections : IDisposable
{
    private const byte Udp = 17;

    /// <summary>Up to this many addresses, two filtered dumps per address are cheaper than one full dump.</summary>
    private const int MaxFilteredAddresses = 3;

    private readonly NetlinkSocket _socket;

    private HostConnections(NetlinkSocket socket) => _socket = socket;

    /// <summary>Opens the table of this process's network namespace.</summary>
    /// <exception cref="SystemCallException">The kernel refuses the socket.</exception>
    public static HostConnections Open() => new(NetlinkSocket.Open(NetlinkSocket.NetfilterFamily));

    /// <summary>Deletes the connections that each address initiated or answers in its zone, including those that reach it through DNAT.</summary>
    /// <returns>The number of deleted entries.</returns>
    /// <exception cref="NetlinkException">The kernel lacks nf_conntrack_netlink, or refused.</exception>
    public int ForgetInZones(IReadOnlyCollection<(ushort Zone, IPAddress Address)> addresses)
    {
        ArgumentNullException.ThrowIfNull(addresses);
        var wanted = addresses.ToHashSet();
        var count = 0;
        foreach (var family in addresses.Select(a => a.Address).Distinct().GroupBy(a => a.AddressFamily))
        {
            // No filter for IPv6: the kernel (6.18) inverts the comparison, and lists all connections except the wanted ones.
            if (family.Key == AddressFamily.InterNetworkV6 || family.Count() > MaxFilteredAddresses)
            {
                count += ForgetWhere(family.Key, Matches);
                continue;
            }
            foreach (var address in family)
            {
                foreach (var direction in (ushort[])[ConntrackMessage.Original, ConntrackMessage.Reply])
                    count += Delete(family.Key, writer => ConntrackMessage.WriteList(writer, direction, address), Matches);
            }
        }
        return count;

        bool Matches(ConntrackEntry entry) => wanted.Contains((entry.Zone, entry.Original.Source)) || wanted.Contains((entry.Zone, entry.Reply.Source));
    }

    /// <summary>Deletes the connections that are source-NATed to an address, so that the current rules apply to them.</summary>
    /// <inheritdoc cref="ForgetInZones"/>
    public int ForgetTranslatedTo(IPAddress address)
    {
        ArgumentNullException.ThrowIfNull(address);
        return ForgetWhere(address.AddressFamily, e => e.Zone == 0 && address.Equals(e.Reply.Destination) && !address.Equals(e.Original.Source));
    }

    /// <summary>Deletes the UDP entries for a port whose DNAT target is stale. A continuous sender would otherwise keep the old translation forever.</summary>
    /// <param name="port">The original destination port.</param>
    /// <param name="isStale">Receives the original destination and the source address of replies.</param>
    /// <inheritdoc cref="ForgetInZones"/>
    public int ForgetDatagrams(int port, Func<IPAddress, IPAddress, bool> isStale)
    {
        ArgumentNullException.ThrowIfNull(isStale);
        return ForgetDatagrams((original, replySource) => original.Port == port && isStale(original.Address, replySource));
    }

    /// <summary>Deletes the UDP entries with a stale DNAT target, for any port.</summary>
    /// <param name="isStale">Receives the original destination and the source address of replies.</param>
    /// <inheritdoc cref="ForgetInZones"/>
    public int ForgetDatagrams(Func<IPEndPoint, IPAddress, bool> isStale)
    {
        ArgumentNullException.ThrowIfNull(isStale);
        return ForgetWhere(AddressFamily.InterNetwork, Matches) + ForgetWhere(AddressFamily.InterNetworkV6, Matches);

        bool Matches(ConntrackEntry entry) => entry is { Zone: 0, Protocol: Udp, Original: { DestinationPort: not 0 } original }
            && isStale(new IPEndPoint(original.Destination, original.DestinationPort), entry.Reply.Source);
    }

    /// <summary>Deletes the matching connections of a family, in whatever zone.</summary>
    /// <inheritdoc cref="ForgetInZones"/>
    public int ForgetWhere(AddressFamily family, Func<ConntrackEntry, bool> matches)
    {
        ArgumentNullException.ThrowIfNull(matches);
        return Delete(family, writer => ConntrackMessage.WriteList(writer, family), matches);
    }

    /// <summary>Reports each connection of all zones and both families, without keeping the list in memory.</summary>
    /// <exception cref="NetlinkException">The kernel lacks nf_conntrack_netlink, or refused.</exception>
    public void List(Action<ConntrackReport> listed)
    {
        ArgumentNullException.ThrowIfNull(listed);
        _socket.List<object>("list conntrack entries", ConntrackMessage.Get, ConntrackMessage.WriteList, body =>
        {
            if (ConntrackMessage.Read(body) is { } report)
                listed(report);
            return null;
        });
    }

    /// <summary>Closes the socket.</summary>
    public void Dispose() => _socket.Dispose();

    private int Delete(AddressFamily family, Action<NetlinkWriter> list, Func<ConntrackEntry, bool> matches)
    {
        var found = _socket.List("list conntrack entries", ConntrackMessage.Get, list, body => ConntrackMessage.Select(body, matches));
        if (found.Count == 0)
            return 0;
        var batch = new NetlinkBatch();
        foreach (var key in found)
            ConntrackMessage.WriteDelete(batch.Add(ConntrackMessage.Delete, 0, "delete a conntrack entry"), family, key);
        try
        {
            _socket.Execute(batch);
        }
        catch (NetlinkException exception) when (exception.IsNotFound)
        {
            // One connection expired after it was listed. The others were still deleted.
        }
        return found.Count;
    }
}
