using System.Buffers;
using System.Buffers.Binary;
using Fabric.Linux;
using Fabric.Linux.Route;
using Fabric.Linux.Sockets;

namespace Fabric.Capture.Agent;

/// <summary>Reads one interface's selected packets as Ethernet frames. Unless payloads were requested, they never leave this class.</summary>
internal sealed class Tap : IDisposable
{
    /// <summary>The room that <see cref="Read"/> needs.</summary>
    public const int BufferBytes = Headroom + CaptureLimits.MaxPacketBytes;

    /// <summary>For an Ethernet header or a VLAN tag that the frame lacks.</summary>
    private const int Headroom = PacketHeaders.EthernetBytes;

    /// <summary>Enough for a tunnel packet over IPv6 with an ICMP error that quotes TCP options.</summary>
    private const int MaxHeaderBytes = 512;

    private const int SocketBufferBytes = 1 << 20, MacBytes = 6;

    private readonly bool _hasEthernetHeader, _isLoopback, _hasPayload;
    private PacketFilter _filter;

    /// <exception cref="SystemCallException">The interface is gone, or the kernel refuses the socket.</exception>
    public Tap(int number, NetworkNamespace ns, Link link, PacketFilter filter, bool hasPayload)
    {
        (Number, _filter, _hasPayload) = (number, filter, hasPayload);
        (_hasEthernetHeader, _isLoopback) = (link.Mac.GetAddressBytes().Length == MacBytes, link.Flags.HasFlag(LinkFlags.Loopback));
        Socket = PacketSocket.Open(ns, link.Index, CompileFilter(), SocketBufferBytes);
    }

    public int Number { get; }

    public PacketSocket Socket { get; }

    /// <summary>Whether the link carries Ethernet, or IP packets without a link-layer header as WireGuard does.</summary>
    public static bool Supports(Link link) => link.Mac.GetAddressBytes().Length is 0 or MacBytes;

    public void SetFilter(PacketFilter filter)
    {
        _filter = filter;
        Socket.SetFilter(CompileFilter());
    }

    /// <summary>Lets the kernel queue no more frames, so that reading comes to an end under a flood too.</summary>
    public void Stop() => Socket.SetFilter(KernelFilter.RejectAll);

    /// <summary>Takes one frame from the kernel, and appends it to the batch if the filter selects it.</summary>
    /// <returns>Whether it was selected; null if there is no frame.</returns>
    public bool? Read(byte[] buffer, IBufferWriter<byte> batch)
    {
        if (Socket.Receive(buffer.AsSpan(Headroom)) is not { } received)
            return null;
        // The loopback interface shows each packet twice.
        if (_isLoopback && received.IsOutgoing)
            return false;
        var addedBytes = CompleteHeader(buffer, received);
        var frame = buffer.AsMemory(Headroom - addedBytes, Math.Min(received.Bytes + addedBytes, CaptureLimits.MaxPacketBytes));
        if (_filter.Apply(frame.Span) is not { } headerBytes)
            return false;
        var kept = _hasPayload ? frame : frame[..headerBytes];
        PacketBatch.Append(batch, new CapturedPacket(Number, received.UnixNanoseconds, received.IsOutgoing, received.OriginalBytes + addedBytes, kept));
        return true;
    }

    public void Dispose() => Socket.Dispose();

    private BpfInstruction[] CompileFilter() => KernelFilter.Compile(_filter, _hasEthernetHeader, _hasPayload ? CaptureLimits.MaxPacketBytes : MaxHeaderBytes);

    /// <returns>How many bytes of the headroom the frame now uses.</returns>
    private int CompleteHeader(Span<byte> buffer, ReceivedFrame received)
    {
        const int AddressBytes = 2 * MacBytes;
        if (!_hasEthernetHeader)
        {
            buffer[..AddressBytes].Clear();
            BinaryPrimitives.WriteUInt16BigEndian(buffer[AddressBytes..], buffer[Headroom] >> 4 == 6 ? PacketHeaders.Ipv6 : PacketHeaders.Ipv4);
            return PacketHeaders.EthernetBytes;
        }
        if (received.VlanTag is not { } tag)
            return 0;
        var tagged = buffer[(Headroom - PacketHeaders.VlanTagBytes)..];
        buffer.Slice(Headroom, AddressBytes).CopyTo(tagged);
        BinaryPrimitives.WriteUInt32BigEndian(tagged[AddressBytes..], tag);
        return PacketHeaders.VlanTagBytes;
    }
}
