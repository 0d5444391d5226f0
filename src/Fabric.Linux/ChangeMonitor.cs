using System.Net.Sockets;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;

namespace Fabric.Linux;

/// <summary>
/// Reports at once that something in a namespace's network has changed: links, rate limits, addresses, routes, routing rules, settings or nft rules.
/// </summary>
/// <remarks>
/// Notifications carry no details: callers reconcile everything, so a lost message is harmless. For nftables tables, chains and rules, only deletions
/// are reported. Renewals of address lifetimes are ignored. One reader at a time.
/// </remarks>
public sealed class ChangeMonitor : IDisposable
{
    // RTNLGRP_LINK, TC, IPV4_IFADDR, IPV4_ROUTE, IPV4_RULE, IPV6_IFADDR, IPV6_ROUTE, IPV6_RULE, IPV4_NETCONF, IPV6_NETCONF (linux/rtnetlink.h).
    private static readonly uint[] s_routeGroups = [1, 4, 5, 7, 8, 9, 11, 19, 24, 25];

    private const uint NftablesGroup = 7; // NFNLGRP_NFTABLES (linux/netfilter/nfnetlink.h)

    // NFT_MSG_DELTABLE, DELCHAIN and DELRULE of subsystem 10 (linux/netfilter/nf_tables.h).
    private static readonly ushort[] s_nftDeletions = [10 << 8 | 2, 10 << 8 | 5, 10 << 8 | 8];

    private readonly Socket _route;
    private readonly Socket _netfilter;

    private ChangeMonitor(Socket route, Socket netfilter) => (_route, _netfilter) = (route, netfilter);

    /// <summary>Subscribes in the namespace of this process.</summary>
    /// <exception cref="SystemCallException">The kernel refuses a socket.</exception>
    public static ChangeMonitor Open()
    {
        var route = NetlinkSocket.Open(NetlinkSocket.RouteFamily, s_routeGroups).ToSocket();
        try
        {
            return new ChangeMonitor(route, NetlinkSocket.Open(NetlinkSocket.NetfilterFamily, NftablesGroup).ToSocket());
        }
        catch
        {
            route.Dispose();
            throw;
        }
    }

    /// <summary>Calls <paramref name="changed"/> for each batch of changes, on any thread, until cancelled.</summary>
    /// <exception cref="NetlinkException">A socket can't be read any more.</exception>
    public async Task RunAsync(Action changed, CancellationToken cancellationToken)
    {
        using var stopSource = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task[] readers =
        [
            ReadAsync(_route, static (type, body) => !AddressMessage.IsRenewal(type, body), changed, stopSource.Token),
            ReadAsync(_netfilter, static (type, _) => s_nftDeletions.Contains(type), changed, stopSource.Token),
        ];
        // If one reader fails, end the other too: one socket alone would silently miss half of the changes.
        await Task.WhenAny(readers).ConfigureAwait(false);
        await stopSource.CancelAsync().ConfigureAwait(false);
        await Task.WhenAll(readers).ConfigureAwait(false);
    }

    private static async Task ReadAsync(Socket socket, Func<ushort, ReadOnlySpan<byte>, bool> isRelevant, Action changed, CancellationToken cancellationToken)
    {
        var buffer = new byte[64 * 1024];
        while (true)
        {
            try
            {
                var length = await socket.ReceiveAsync(buffer, SocketFlags.None, cancellationToken).ConfigureAwait(false);
                if (HasRelevantMessage(buffer.AsSpan(0, length), isRelevant))
                    changed();
            }
            catch (SocketException exception) when (exception.SocketErrorCode == SocketError.NoBufferSpaceAvailable)
            {
                // Messages were lost: something has changed.
                changed();
            }
            catch (SocketException exception)
            {
                throw new NetlinkException("read network change notifications", exception.ErrorCode);
            }
        }
    }

    private static bool HasRelevantMessage(ReadOnlySpan<byte> datagram, Func<ushort, ReadOnlySpan<byte>, bool> isRelevant)
    {
        var messages = new NetlinkMessages(datagram);
        while (messages.Next())
        {
            if (isRelevant(messages.Type, messages.Body))
                return true;
        }
        return false;
    }

    /// <summary>Ends the subscription.</summary>
    public void Dispose()
    {
        _route.Dispose();
        _netfilter.Dispose();
    }
}
