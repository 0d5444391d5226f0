using System.Net;
using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Node.Tests.Drivers;

public sealed class NeighborSolicitationTests
{
    private const string Wire = "fabt-wire";

    public enum PeerRequest
    {
        None,
        Earlier,
        JustBeforeTheDatagram,
    }

    [SkippableTheory]
    [InlineData("192.0.2.1", "192.0.2.2", PeerRequest.None)]
    [InlineData("192.0.2.1", "192.0.2.2", PeerRequest.Earlier)]
    [InlineData("192.0.2.1", "192.0.2.2", PeerRequest.JustBeforeTheDatagram)]
    [InlineData("2001:db8::1", "2001:db8::2", PeerRequest.None)]
    [InlineData("2001:db8::1", "2001:db8::2", PeerRequest.Earlier)]
    [InlineData("2001:db8::1", "2001:db8::2", PeerRequest.JustBeforeTheDatagram)]
    public void The_peer_is_asked_even_if_its_own_request_has_revealed_its_MAC(string ownAddress, string peerAddress, PeerRequest request)
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing);
        using var host = LabNamespace.Create("host", ipv6: true);
        using var peer = LabNamespace.Create("peer", ipv6: true);
        host.Ip("link", "add", Wire, "type", "veth", "peer", "name", Wire, "netns", peer.Name);
        Configure(host, ownAddress);
        Configure(peer, peerAddress);
        if (request is PeerRequest.Earlier)
            peer.MustPing(ownAddress);

        var isRequestDue = request is PeerRequest.JustBeforeTheDatagram;
        using var entered = NetworkNamespace.Open(host.NetnsPath);
        var failures = entered.Run(() => NeighborSolicitation.Send([IpAddress.Parse(peerAddress)], SendDatagram));

        Assert.Empty(failures);
        Assert.False(isRequestDue);
        // Only the reply to a request makes the entry reachable.
        LabWait.Until(() => host.Ip("neighbour", "show", peerAddress).Contains("REACHABLE", StringComparison.Ordinal), "the peer has replied");

        void SendDatagram(IPAddress address)
        {
            if (isRequestDue)
                peer.MustPing(ownAddress);
            isRequestDue = false;
            NeighborSolicitation.SendDatagram(address);
        }
    }

    private static void Configure(LabNamespace machine, string address)
    {
        var isV6 = address.Contains(':', StringComparison.Ordinal);
        machine.Ip(["address", "add", .. isV6 ? (string[])[$"{address}/64", "nodad"] : [$"{address}/24"], "dev", Wire]);
        // By default, the kernel itself probes an unconfirmed entry five seconds after its use.
        machine.Run("sh", "-c", $"echo 3600 > /proc/sys/net/{(isV6 ? "ipv6" : "ipv4")}/neigh/{Wire}/delay_first_probe_time");
        machine.Ip("link", "set", Wire, "up");
    }
}
