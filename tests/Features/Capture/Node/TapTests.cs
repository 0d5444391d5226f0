using System.Buffers;
using System.Net;
using System.Net.Sockets;
using Fabric.Capture;
using Fabric.Capture.Agent;
using Fabric.History;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Linux.Route;
using Fabric.Messages;
using static Fabric.Node.Tests.Capture.Frames;

namespace Fabric.Node.Tests.Capture;

/// <summary>Packet sockets and their filters in the real kernel. A packet socket sees a sent frame before the send returns.</summary>
[Trait("Feature", "capture")]
public sealed class TapTests : IDisposable
{
    private static readonly PacketFilter s_all = new(null, null, null, new HashSet<ushort>());

    private readonly LabNamespace _lab;
    private readonly NetworkNamespace _namespace;
    private readonly Link _near, _far;
    private readonly Socket _sender;

    public TapTests()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        _lab = LabNamespace.Create("tap");
        _lab.Run("sh", "-ec", "ip link add near type veth peer name far; ip link set near up; ip link set far up");
        _namespace = NetworkNamespace.Open(_lab.NetnsPath);
        using var netlink = RouteNetlink.OpenIn(_namespace);
        (_near, _far) = (netlink.FindLink("near")!, netlink.FindLink("far")!);
        _sender = _namespace.Run(() => new Socket(AddressFamily.Packet, SocketType.Raw, ProtocolType.Unspecified));
        _sender.Bind(new LinkEndPoint(_near.Index));
    }

    public void Dispose()
    {
        _sender.Dispose();
        _namespace.Dispose();
        _lab.Dispose();
    }

    [SkippableFact]
    public void The_kernels_filter_passes_everything_that_the_agents_filter_selects()
    {
        var random = new Random(7);
        using var tap = new Tap(0, _namespace, _near, s_all, hasPayload: true);
        var selected = 0;
        for (var round = 0; round < 300; round++)
        {
            var filter = RandomFilter(random);
            tap.SetFilter(filter);
            byte[][] frames = [.. Enumerable.Range(0, 40).Select(_ => RandomFrame(random))];
            foreach (var frame in frames)
                _sender.Send(frame);

            var captured = ReadAll(tap).Select(packet => packet.Data.ToArray()).ToList();

            Assert.Equal(frames.Where(frame => filter.Apply(frame) is not null), captured);
            selected += captured.Count;
        }
        Assert.InRange(selected, 1000, 11_000);
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_flood_of_other_packets_causes_no_drop(bool isV6)
    {
        using var tap = new Tap(0, _namespace, _near, s_all with { Peers = new HashSet<IpAddress> { Host(2, isV6) } }, hasPayload: false);
        var other = Ethernet(Packet(Host(1, isV6), Host(3, isV6), Tcp, 80));
        for (var sent = 0; sent < 10_000; sent++)
            _sender.Send(other);
        _sender.Send(Ethernet(Packet(Host(1, isV6), Host(2, isV6), Tcp, 80)));

        var packet = Assert.Single(ReadAll(tap));

        Assert.Equal((other.Length, other.Length - Secret.Length, true), (packet.OriginalBytes, packet.Data.Length, packet.IsOutgoing));
        Assert.Equal(0, tap.Socket.ReadDropped());
    }

    [SkippableFact]
    public void Every_packet_is_either_captured_or_counted_as_dropped()
    {
        const int Sent = 10_000;
        using var tap = new Tap(0, _namespace, _near, s_all, hasPayload: false);
        var frame = Ethernet(Packet(Host(1, false), Host(2, false), Udp, 53));
        for (var sent = 0; sent < Sent; sent++)
            _sender.Send(frame);

        var captured = ReadAll(tap).Count;

        Assert.InRange(captured, 1, Sent - 1);
        Assert.Equal([Sent - captured, Sent - captured], [tap.Socket.ReadDropped(), tap.Socket.ReadDropped()]);
    }

    [SkippableFact]
    public void An_interface_that_is_no_longer_wanted_gives_its_queue_in_batches_and_nothing_later()
    {
        const int Queued = 500;
        var sandbox = new SandboxRef(_lab.NetnsPath, _namespace.Id.Device, _namespace.Id.Inode);
        using var taps = new TapSet(hasPayload: true);
        taps.Update([new WantedTap(new TapKey(sandbox, "near"), "shop/web", [], s_all with { Protocol = PacketProtocol.Udp })], filtersChanged: false);
        taps.Outbox.Clear();
        byte[] frame = [.. Ethernet(Packet(Host(1, false), Host(2, false), Udp, 53)), .. new byte[1200]];
        for (var sent = 0; sent < Queued; sent++)
            _sender.Send(frame);

        taps.Update([], filtersChanged: false);
        List<int> batches = [];
        while (taps.ReadStopped())
        {
            _sender.Send(frame);
            batches.Add(PacketBatch.Read(taps.Outbox.Dequeue().Packets).Count);
            Assert.Empty(taps.Outbox);
        }

        Assert.Equal((3, Queued, Queued), (batches.Count, batches.Sum(), taps.Packets));
    }

    [SkippableFact]
    public void A_received_frame_keeps_its_VLAN_tag_and_outlives_its_interface()
    {
        using var tap = new Tap(0, _namespace, _far, s_all, hasPayload: true);
        var frame = Tagged(0x2064, Ethernet(Packet(Host(1, false), Host(2, false), Udp, 53)));
        _sender.Send(frame);
        Assert.Single(Linux.Sockets.PacketSocket.Wait([tap.Socket], LabWait.DefaultDeadline));
        _lab.Ip("link", "delete", "near");

        var packet = Assert.Single(ReadAll(tap));

        Assert.Equal(frame, packet.Data.ToArray());
        Assert.Equal((frame.Length, false), (packet.OriginalBytes, packet.IsOutgoing));
    }

    [SkippableFact]
    public void A_packet_on_the_loopback_interface_is_captured_once()
    {
        _lab.Ip("link", "set", "lo", "up");
        using var netlink = RouteNetlink.OpenIn(_namespace);
        using var tap = new Tap(0, _namespace, netlink.FindLink("lo")!, s_all with { Protocol = PacketProtocol.Icmp }, hasPayload: false);

        _lab.MustPing("127.0.0.1");

        Assert.Equal([8, 0], ReadAll(tap).Select(packet => (int)packet.Data.Span[14 + 20]));
    }

    [SkippableTheory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_packet_of_a_link_without_Ethernet_is_filtered_and_gets_a_header(bool isV6)
    {
        // TUNSETIFF with IFF_TUN and IFF_NO_PI.
        const string Inject = "import fcntl, os, struct, sys; tun = os.open('/dev/net/tun', os.O_RDWR); "
            + "fcntl.ioctl(tun, 0x400454ca, struct.pack('16sH22x', b'tun0', 0x1001)); [os.write(tun, bytes.fromhex(p)) for p in sys.argv[1:]]";
        _lab.Run("sh", "-ec", "ip tuntap add tun0 mode tun; ip link set tun0 up");
        using var netlink = RouteNetlink.OpenIn(_namespace);
        using var tap = new Tap(0, _namespace, netlink.FindLink("tun0")!, s_all with { Ports = new HashSet<ushort> { 53 } }, hasPayload: true);
        var (other, wanted) = (Packet(Host(1, isV6), Host(2, isV6), Udp, 54), Packet(Host(1, isV6), Host(2, isV6), Udp, 53));

        _lab.Run("python3", "-c", Inject, Convert.ToHexString(other), Convert.ToHexString(wanted));

        Assert.Equal([.. new byte[12], .. Ethernet(wanted)[12..]], Assert.Single(ReadAll(tap)).Data.ToArray());
    }

    private static List<CapturedPacket> ReadAll(Tap tap)
    {
        var (buffer, batch) = (new byte[Tap.BufferBytes], new ArrayBufferWriter<byte>());
        while (tap.Read(buffer, batch) is not null)
        {
        }
        return PacketBatch.Read(batch.WrittenMemory);
    }

    private static PacketFilter RandomFilter(Random random)
    {
        var peers = Enumerable.Range(0, random.GetItems([0, 1, 4, 60, 200], 1)[0]).Select(number => Host(1 + (number / 2), number % 2 == 0)).ToHashSet();
        var protocol = random.GetItems<PacketProtocol?>([null, null, .. Enum.GetValues<PacketProtocol>()], 1)[0];
        return new PacketFilter(random.Next(4) == 0 ? null : peers, null, protocol,
            Enumerable.Range(80, random.GetItems([0, 0, 1, 32, 40], 1)[0]).Select(port => (ushort)port).ToHashSet())
        {
            Overlay = random.Next(2) == 0 ? null : new Overlay(random.GetItems(Enum.GetValues<OverlayKind>(), 1)[0], 4789),
            KeepsNeighborDiscovery = random.Next(2) == 0,
        };
    }

    private static byte[] RandomFrame(Random random)
    {
        var (isV6, protocol) = (random.Next(2) == 0, random.GetItems([Tcp, Udp, Sctp], 1)[0]);
        var (from, to, far) = (Host(random.Next(1, 6), isV6), Host(random.Next(1, 6), isV6), Host(200, isV6));
        var segment = Segment(protocol, random.Next(79, 83), random.Next(79, 83));
        var packet = Ip(from, to, protocol, segment);
        return random.Next(9) switch
        {
            0 => Ethernet(Ping(from, to)),
            1 => Ethernet(TooBig(far, from, packet)),
            2 => Ethernet(Ip(from, to, protocol, segment, fragmentOffset: random.Next(2) * 185)),
            3 => Ethernet(Tunnel(random.GetItems(Enum.GetValues<OverlayKind>(), 1)[0], far, far, Ethernet(packet))),
            4 => Tagged(7, Ethernet(packet)),
            5 => Ethernet(0x0806, new byte[28]),
            _ => Ethernet(packet),
        };
    }

    /// <summary><c>struct sockaddr_ll</c> with only an interface.</summary>
    private sealed class LinkEndPoint(int index) : EndPoint
    {
        public override AddressFamily AddressFamily => AddressFamily.Packet;

        public override SocketAddress Serialize()
        {
            var address = new SocketAddress(AddressFamily.Packet, 20);
            BitConverter.TryWriteBytes(address.Buffer.Span[4..], index);
            return address;
        }
    }
}
