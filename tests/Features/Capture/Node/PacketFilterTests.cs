using Fabric.Capture.Agent;
using Fabric.History;
using Fabric.Messages;
using static Fabric.Node.Tests.Capture.Frames;

namespace Fabric.Node.Tests.Capture;

[Trait("Feature", "capture")]
public sealed class PacketFilterTests
{
    private static readonly PacketFilter s_all = new(null, null, null, new HashSet<ushort>());

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void The_headers_end_exactly_where_the_applications_data_begins(bool isV6)
    {
        var (client, server, router) = (Host(1, isV6), Host(2, isV6), Host(9, isV6));
        byte[][] packets =
        [
            Packet(client, server, Tcp, 80), Packet(client, server, Udp, 53), Packet(client, server, Sctp, 80), Ping(client, server),
            Ip(client, server, Udp, Segment(Udp, 1, 53), fragmentOffset: 0), Ip(client, server, Udp, Secret, fragmentOffset: 185),
            TooBig(router, client, Packet(client, server, Tcp, 80)), TooBig(router, client, Ping(client, server)), Ip(client, server, 253, Secret),
        ];
        foreach (var frame in packets.Select(Ethernet).Append(Ethernet(0x88B5, Secret)))
        {
            Assert.Equal(frame.Length - Secret.Length, s_all.Apply(frame));
            Assert.Equal(frame.Length + 4 - Secret.Length, s_all.Apply(Tagged(7, frame)));
            foreach (var kind in Enum.GetValues<OverlayKind>())
            {
                var tunneled = Ethernet(Tunnel(kind, Host(101, !isV6), Host(102, !isV6), frame));
                var ofNode = s_all with { Overlay = new Overlay(kind, 4789), MatchesTunnelEndpoints = true };
                Assert.Equal(tunneled.Length - Secret.Length, ofNode.Apply(tunneled));
            }
        }
    }

    [Fact]
    public void A_pods_datagram_to_the_tunnel_port_is_not_opened()
    {
        var frame = Ethernet(Tunnel(OverlayKind.Vxlan, Host(1, false), Host(2, false), Ethernet(Packet(Host(3, false), Host(4, false), Tcp, 80))));

        Assert.Equal(14 + 20 + 8, s_all.Apply(frame));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_connection_is_selected_with_its_replies_fragments_and_errors(bool isV6)
    {
        var (client, server, other, router) = (Host(1, isV6), Host(2, isV6), Host(3, isV6), Host(9, isV6));
        var filter = new PacketFilter(new HashSet<IpAddress> { server }, new HashSet<IpAddress> { client }, PacketProtocol.Udp, new HashSet<ushort> { 53 })
        {
            Overlay = new Overlay(OverlayKind.Geneve, 4789),
        };
        byte[][] selected =
        [
            Packet(client, server, Udp, 53), Ip(server, client, Udp, Segment(Udp, 53, 40_000)), Ip(server, client, Udp, Secret, fragmentOffset: 185),
            TooBig(router, client, Packet(client, server, Udp, 53)), Tunnel(OverlayKind.Geneve, router, other, Ethernet(Packet(client, server, Udp, 53))),
        ];
        byte[][] others =
        [
            Packet(client, other, Udp, 53), Packet(other, server, Udp, 53), Packet(client, server, Udp, 54), Packet(client, server, Tcp, 53),
            Ping(client, server), Ip(other, client, Udp, Secret, fragmentOffset: 185), TooBig(router, client, Packet(client, other, Udp, 53)),
            Tunnel(OverlayKind.Geneve, client, server, Ethernet(Packet(client, other, Udp, 53))),
        ];

        Assert.All(selected, packet => Assert.NotNull(filter.Apply(Ethernet(packet))));
        Assert.All(others, packet => Assert.Null(filter.Apply(Ethernet(packet))));
    }

    [Fact]
    public void Neighbor_discovery_passes_a_pods_filter_but_not_a_nodes()
    {
        var filter = s_all with { Peers = new HashSet<IpAddress> { Host(2, false) } };
        byte[][] frames = [Ethernet(0x0806, new byte[28]), Ethernet(Ip(Host(1, true), Host(7, true), 58, [135, .. new byte[31]]))];

        Assert.All(frames, frame => Assert.Equal(frame.Length, (filter with { KeepsNeighborDiscovery = true }).Apply(frame)));
        Assert.All(frames, frame => Assert.Null(filter.Apply(frame)));
    }

    [Fact]
    public void An_excluded_port_passes_no_filter()
    {
        var filter = s_all with { ExcludedPort = 10250 };

        Assert.Null(filter.Apply(Ethernet(Packet(Host(1, false), Host(2, false), Tcp, 10250))));
        Assert.NotNull(filter.Apply(Ethernet(Packet(Host(1, false), Host(2, false), Udp, 10250))));
    }

    [Fact]
    public void Damaged_and_truncated_frames_have_headers_within_their_bytes()
    {
        var random = new Random(1);
        for (var round = 0; round < 50_000; round++)
        {
            var (isV6, kind) = (random.Next(2) == 0, random.GetItems(Enum.GetValues<OverlayKind>(), 1)[0]);
            var inner = Ethernet(TooBig(Host(9, isV6), Host(1, isV6), Ip(Host(1, isV6), Host(2, isV6), Tcp, Segment(Tcp, 1, 2), fragmentOffset: 0)));
            var frame = Tagged(7, Ethernet(Tunnel(kind, Host(3, isV6), Host(4, isV6), inner)));
            for (var changes = random.Next(4); changes > 0; changes--)
                frame[random.Next(frame.Length)] = (byte)random.Next(256);
            var length = random.Next(frame.Length + 1);

            var headers = (s_all with { Overlay = new Overlay(kind, 4789), MatchesTunnelEndpoints = true }).Apply(frame.AsSpan(0, length));

            Assert.InRange(headers!.Value, 0, length);
        }
    }
}
