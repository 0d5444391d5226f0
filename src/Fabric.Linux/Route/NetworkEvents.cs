using System.Net.Sockets;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>A change of the host's network.</summary>
/// <param name="Subject">A link, an interface's address, a route, a routing rule or a neighbour.</param>
public readonly record struct NetworkNotification(object Subject, bool IsRemoval);

/// <summary>Reports each change of the links, addresses, routes, routing rules and neighbours of this process's namespace. One reader at a time.</summary>
public sealed class NetworkEvents : IDisposable
{
    private const int DatagramBytes = 32 * 1024, MaxDatagrams = 4096;

    // RTNLGRP_LINK, NEIGH, IPV4_IFADDR, IPV4_ROUTE, IPV4_RULE, IPV6_IFADDR, IPV6_ROUTE, IPV6_RULE (linux/rtnetlink.h).
    private static readonly uint[] s_groups = [1, 3, 5, 7, 8, 9, 11, 19];

    private readonly Socket _socket = NetlinkSocket.Open(NetlinkSocket.RouteFamily, s_groups).ToSocket();
    private readonly byte[] _buffer = new byte[DatagramBytes];

    /// <summary>Waits for an event, and returns it with all that are queued.</summary>
    /// <returns>Null if the kernel has dropped events, because they were not read in time.</returns>
    /// <exception cref="NetlinkException">The socket can't be read any more.</exception>
    public async Task<List<NetworkNotification>?> ReadAsync(CancellationToken cancellationToken)
    {
        var events = new List<NetworkNotification>();
        try
        {
            var length = await _socket.ReceiveAsync(_buffer, SocketFlags.None, cancellationToken).ConfigureAwait(false);
            Decode(_buffer.AsSpan(0, length), events);
            for (var count = 0; count < MaxDatagrams && _socket.Poll(0, SelectMode.SelectRead); count++)
                Decode(_buffer.AsSpan(0, await _socket.ReceiveAsync(_buffer, SocketFlags.None, cancellationToken).ConfigureAwait(false)), events);
            return events;
        }
        catch (SocketException exception) when (exception.SocketErrorCode == SocketError.NoBufferSpaceAvailable)
        {
            return null;
        }
        catch (SocketException exception)
        {
            throw new NetlinkException("read network events", exception.ErrorCode);
        }
    }

    /// <summary>Ends the subscription.</summary>
    public void Dispose() => _socket.Dispose();

    private static void Decode(ReadOnlySpan<byte> datagram, List<NetworkNotification> events)
    {
        var messages = new NetlinkMessages(datagram);
        while (messages.Next())
        {
            object? subject = messages.Type switch
            {
                LinkMessage.New or LinkMessage.Delete => LinkMessage.Parse(messages.Body),
                AddressMessage.New or AddressMessage.Delete => AddressMessage.Parse(messages.Body),
                RouteMessage.New or RouteMessage.Delete => RouteMessage.Parse(messages.Body),
                RuleMessage.New or RuleMessage.Delete => RuleMessage.Parse(messages.Body),
                NeighbourMessage.New or NeighbourMessage.Delete => NeighbourMessage.Parse(messages.Body),
                _ => null,
            };
            var isRemoval =
                messages.Type is LinkMessage.Delete or AddressMessage.Delete or RouteMessage.Delete or RuleMessage.Delete or NeighbourMessage.Delete;
            if (subject is not null)
                events.Add(new NetworkNotification(subject, isRemoval));
        }
    }
}
