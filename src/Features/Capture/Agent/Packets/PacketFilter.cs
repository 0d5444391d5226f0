using Fabric.History;
using Fabric.Messages;

namespace Fabric.Capture.Agent;

/// <summary>Selects the packets of one interface, in both directions, with their fragments and the ICMP errors that quote them.</summary>
/// <param name="Peers">One of a packet's addresses must be among these; null for any.</param>
/// <param name="Own">Its other address must be among these; null for any.</param>
/// <param name="Ports">Empty for any.</param>
internal sealed record PacketFilter(IReadOnlySet<IpAddress>? Peers, IReadOnlySet<IpAddress>? Own, PacketProtocol? Protocol, IReadOnlySet<ushort> Ports)
{
    /// <summary>Null if tunnel packets are not opened.</summary>
    public Overlay? Overlay { get; init; }

    /// <summary>Whether a tunnel packet also matches by its outer header. Otherwise only its inner headers count.</summary>
    public bool MatchesTunnelEndpoints { get; init; }

    /// <summary>Whether ARP and neighbor discovery pass, whatever their addresses.</summary>
    public bool KeepsNeighborDiscovery { get; init; }

    /// <summary>A TCP port whose packets never pass; null for none.</summary>
    public ushort? ExcludedPort { get; init; }

    /// <returns>The length of the frame's headers; null if the frame is not selected.</returns>
    public int? Apply(ReadOnlySpan<byte> frame)
    {
        var headers = new PacketHeaders(frame, stackalloc PacketFlow[PacketHeaders.MaxFlows], Overlay);
        var length = headers.Parse();
        if (headers.IsNeighborDiscovery && KeepsNeighborDiscovery)
            return length;
        if (headers.Flows.IsEmpty)
            return Peers is null && Protocol is null && Ports.Count == 0 ? length : null;
        foreach (ref readonly var flow in headers.Flows)
        {
            if ((!flow.IsTunnel || MatchesTunnelEndpoints) && MatchesAddresses(flow) && MatchesProtocol(flow.Protocol) && MatchesPorts(flow))
                return length;
        }
        return null;
    }

    private bool MatchesAddresses(in PacketFlow flow) => Peers is null
        || (Peers.Contains(flow.Destination) && Own?.Contains(flow.Source) != false)
        || (Peers.Contains(flow.Source) && Own?.Contains(flow.Destination) != false);

    private bool MatchesProtocol(byte protocol) =>
        Protocol is not { } wanted || protocol == (byte)wanted || (wanted == PacketProtocol.Icmp && protocol == PortRange.Icmpv6);

    private bool MatchesPorts(in PacketFlow flow)
    {
        if (flow.Ports is not var (source, destination))
            return Ports.Count == 0 || (flow.IsLaterFragment && flow.Protocol is PortRange.Tcp or PortRange.Udp or PortRange.Sctp);
        var isExcluded = flow.Protocol == PortRange.Tcp && (source == ExcludedPort || destination == ExcludedPort);
        return !isExcluded && (Ports.Count == 0 || Ports.Contains(source) || Ports.Contains(destination));
    }
}
