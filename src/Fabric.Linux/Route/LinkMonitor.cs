using System.Buffers;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Fabric.Linux.Interop;
using Fabric.Linux.Netlink;

namespace Fabric.Linux.Route;

/// <summary>Reports every change of the links of one namespace, from the moment it was opened.</summary>
/// <remarks>
/// Open it before you list the links, so that no change is missed. The kernel keeps events in the socket's buffer (1 MiB wanted, a few thousand
/// events). When that is full, it drops events, and <see cref="LinkEvent.Overrun"/> reports it. One reader at a time.
/// </remarks>
public sealed class LinkMonitor : IDisposable
{
    private const uint LinkGroup = 1; // RTNLGRP_LINK
    private const int WantedBufferBytes = 1 << 20, DatagramBytes = 64 * 1024;

    private readonly Socket _socket;

    private LinkMonitor(NetlinkSocket socket) => _socket = socket.ToSocket();

    /// <summary>Subscribes in the namespace of this process.</summary>
    /// <exception cref="SystemCallException">The kernel refuses the socket.</exception>
    public static LinkMonitor Open() => Open(WantedBufferBytes);

    /// <summary>Subscribes inside a namespace.</summary>
    /// <exception cref="SystemCallException">The namespace can't be entered or the socket not opened.</exception>
    public static LinkMonitor OpenIn(NetworkNamespace target) => target.Run(Open);

    internal static unsafe LinkMonitor Open(int bufferBytes)
    {
        var socket = NetlinkSocket.Open(NetlinkSocket.RouteFamily, LinkGroup);
        // Capped by net.core.rmem_max; what the kernel grants is enough to work with.
        if (Libc.SetSocketOption(socket.Handle, Libc.SolSocket, Libc.SoReceiveBuffer, &bufferBytes, sizeof(int)) < 0)
        {
            var failure = SystemCallException.FromLastError("size the buffer of the link monitor");
            socket.Dispose();
            throw failure;
        }
        return new LinkMonitor(socket);
    }

    /// <summary>Yields events in the kernel's order until cancelled; no thread waits.</summary>
    /// <exception cref="NetlinkException">The socket can't be read any more.</exception>
    /// <exception cref="OperationCanceledException">Cancelled.</exception>
    public async IAsyncEnumerable<LinkEvent> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        var probe = new byte[1];
        var events = new Queue<LinkEvent>();
        while (true)
        {
            try
            {
                // Peek before renting a buffer: each new pod has a monitor (for MAC changes) that is idle most of the time.
                await _socket.ReceiveAsync(probe, SocketFlags.Peek, cancellation).ConfigureAwait(false);
                using var buffer = MemoryPool<byte>.Shared.Rent(DatagramBytes);
                var length = await _socket.ReceiveAsync(buffer.Memory, SocketFlags.None, cancellation).ConfigureAwait(false);
                Decode(buffer.Memory.Span[..length], events);
            }
            catch (SocketException exception) when (exception.SocketErrorCode == SocketError.NoBufferSpaceAvailable)
            {
                events.Enqueue(new LinkEvent.Overrun());
            }
            catch (SocketException exception)
            {
                throw new NetlinkException("read link events", exception.ErrorCode);
            }
            while (events.TryDequeue(out var item))
                yield return item;
        }
    }

    /// <summary>Ends the subscription.</summary>
    public void Dispose() => _socket.Dispose();

    private static void Decode(ReadOnlySpan<byte> datagram, Queue<LinkEvent> events)
    {
        var messages = new NetlinkMessages(datagram);
        while (messages.Next())
        {
            if (messages.Type is not (LinkMessage.New or LinkMessage.Delete)
                || LinkMessage.Parse(messages.Body) is not { } link)
                continue;
            events.Enqueue(
                messages.Type == LinkMessage.New ? new LinkEvent.Changed(link) : new LinkEvent.Removed(link));
        }
    }
}

/// <summary>Something that happened to the links of a namespace.</summary>
public abstract record LinkEvent
{
    private LinkEvent()
    {
    }

    /// <summary>A link was added or changed. The event has its new state.</summary>
    public sealed record Changed(Link Link) : LinkEvent;

    /// <summary>A link is gone, or moved to another namespace.</summary>
    public sealed record Removed(Link Link) : LinkEvent;

    /// <summary>Events were lost because the reader was slow (ENOBUFS): list the links again.</summary>
    public sealed record Overrun : LinkEvent;
}

/// <summary>What to change on a link; null leaves a property as it is.</summary>
public sealed record LinkChange
{
    /// <summary>A new name; the kernel wants the device down for it before Linux 6.2.</summary>
    public string? Name { get; init; }

    /// <summary>Administratively up or down.</summary>
    public bool? Up { get; init; }

    /// <summary>A new MTU in bytes.</summary>
    public int? MtuBytes { get; init; }

    /// <summary>A new hardware address.</summary>
    public System.Net.NetworkInformation.PhysicalAddress? Mac { get; init; }

    /// <summary>A new alias, at most 255 bytes; empty removes it.</summary>
    public string? Alias { get; init; }

    /// <summary>A new link group (IFLA_GROUP).</summary>
    public uint? Group { get; init; }

    /// <summary>The index of the new master device, such as a bridge or bond; 0 detaches the link from its master.</summary>
    public int? MasterIndex { get; init; }

    /// <summary>The namespace that the link moves to. It arrives there down, without addresses and routes, and takes <see cref="Name"/> there.</summary>
    public NetworkNamespace? Namespace { get; init; }

    /// <summary>
    /// Sets addrgenmode none: the kernel gives the link no IPv6 link-local address. A link without IPv6 has none anyway, and then this does nothing.
    /// </summary>
    public bool WithoutLinkLocal { get; init; }
}
