using System.Net;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;

namespace Fabric.Policy.Tests.Oracle;

/// <summary>A packet of a connection.</summary>
internal enum Leg
{
    /// <summary>The first one; no connection tracker knows the connection yet.</summary>
    First,

    /// <summary>A later one of the same direction, after an answer.</summary>
    Later,

    /// <summary>An answer.</summary>
    Reply,

    /// <summary>An ICMP error from the server about the first packet, which has another protocol and other ports than its connection.</summary>
    Error,
}

/// <summary>Sends a connection's packets through the flow tables of the nodes on their way. It knows nothing of the pipeline.</summary>
internal sealed class Journey(ApiObjects cluster, IReadOnlyCollection<LabSwitch> switches)
{
    private const int ClientPort = 40000;

    private readonly Dictionary<LabSwitch, FlowTables> _tables = switches.ToDictionary(s => s, s => FlowTables.Of(s.Flows.Select(planned => planned.Flow)));

    /// <summary>Why a packet does not get where it is sent to; null if it does.</summary>
    public string? WhyNotDelivered(Connection connection, Leg leg)
    {
        var (client, server) = PlacesOf(connection);
        var (from, to) = IsBack(leg) ? (server, client) : (client, server);
        var at = from.Switch;
        var packet = PacketOf(connection, leg).With(OxmField.InPort, from.Port).With(OxmField.EthSrc, from.Mac).With(OxmField.EthDst, VirtualMac.Value.Bits);
        var verdict = Trace(at, packet, connection, leg, client);
        if (verdict is TraceVerdict.Sent { Outputs: [var tunnelled] } && tunnelled.Port.Value == LabSwitch.TunnelPort)
        {
            var sender = at.Node.Address;
            at = switches.Single(s => NumberOf(s.Node.Address) == tunnelled.Packet[OxmField.TunDst]);
            verdict = Trace(at, tunnelled.Packet.With(OxmField.InPort, LabSwitch.TunnelPort).With(OxmField.TunSrc, NumberOf(sender)), connection, leg, client);
        }
        return at == to.Switch && verdict is TraceVerdict.Sent { Outputs: [var output] }
            && output.Port.Value == to.Port && output.Packet[OxmField.EthDst] == to.Mac
            ? null
            : $"on {at.Node.Name} it is {verdict}";
    }

    private static bool IsBack(Leg leg) => leg is Leg.Reply or Leg.Error;

    private TraceVerdict Trace(LabSwitch at, Packet packet, Connection connection, Leg leg, Place client)
    {
        var state = leg switch
        {
            Leg.First => CtStates.New,
            Leg.Later => CtStates.Est,
            Leg.Reply => CtStates.Est | CtStates.Rpl,
            _ => CtStates.Rel | CtStates.Rpl,
        };
        // The tracker of a node remembers the first packet, and whether it was the host that sent it there.
        var mark = leg != Leg.First && client.Switch == at && client.Port == LabSwitch.GatewayPort ? 1u : 0;
        var known = new ConnectionState(state, mark) { First = leg == Leg.Error ? PacketOf(connection, Leg.First) : null };
        return PacketTrace.Run(_tables[at], packet, new TraceOptions { Connections = [known] }).Verdict;
    }

    private static Packet PacketOf(Connection connection, Leg leg)
    {
        var v6 = connection.Source.GetAddressBytes().Length == 16;
        var (from, to) = IsBack(leg) ? (connection.Destination, connection.Source) : (connection.Source, connection.Destination);
        return Packet.From(ProtocolOf(connection, leg, v6)
            .With(v6 ? OxmField.Ipv6Src : OxmField.IpSrc, NumberOf(from)).With(v6 ? OxmField.Ipv6Dst : OxmField.IpDst, NumberOf(to)));
    }

    private static Match ProtocolOf(Connection connection, Leg leg, bool v6)
    {
        // "Port unreachable", an echo request and its reply: RFC 792 and RFC 4443.
        if (leg == Leg.Error)
            return v6 ? Match.Any.Icmp6().IcmpV6Type(1).IcmpV6Code(4) : Match.Any.Icmp().IcmpType(3).IcmpCode(3);
        if (connection.Protocol == "ICMP")
            return v6 ? Match.Any.Icmp6().IcmpV6Type((byte)(leg == Leg.Reply ? 129 : 128)) : Match.Any.Icmp().IcmpType((byte)(leg == Leg.Reply ? 0 : 8));
        var (source, destination) = leg == Leg.Reply ? (connection.Port, ClientPort) : (ClientPort, connection.Port);
        var match = connection.Protocol switch
        {
            // Only the first packet has the flag SYN alone (0x02); the others acknowledge (0x10).
            "TCP" => (v6 ? Match.Any.Tcp6() : Match.Any.Tcp()).TcpFlags(leg == Leg.First ? (ushort)0x02 : (ushort)0x10),
            "UDP" => v6 ? Match.Any.Udp6() : Match.Any.Udp(),
            _ => v6 ? Match.Any.Sctp6() : Match.Any.Sctp(),
        };
        return match.TpSrc((ushort)source).TpDst((ushort)destination);
    }

    /// <summary>Where the packets of both ends come in and go out.</summary>
    private (Place Client, Place Server) PlacesOf(Connection connection)
    {
        var client = cluster.InterfaceAt(connection.Source, connection.Network);
        var server = cluster.InterfaceAt(connection.Destination, connection.Network);
        // Whoever is no pod comes and goes by the host: a node by its own, others by that of the pod at the other end.
        var host = connection.FromNode is { } node ? switches.Single(s => s.Node.Name == node) : SwitchOf((client ?? server)!);
        // One that is asked at an address among those of pods is reached like them.
        var asked = connection.ToNode is { } other && LabNode.Of(other).HasAmongPods(connection.Destination)
            ? switches.Single(s => s.Node.Name == other) : host;
        return (client is null || connection.IsToService ? Host(host) : PlaceOf(client), server is null ? Host(asked) : PlaceOf(server));
    }

    private Place PlaceOf(PodInterface pod)
    {
        var port = SwitchOf(pod).PortOf(pod);
        return new Place(SwitchOf(pod), port.OfPort, port.Mac.Bits);
    }

    private static Place Host(LabSwitch at) => new(at, LabSwitch.GatewayPort, LabSwitch.GatewayMacOf(at.Node).Bits);

    private LabSwitch SwitchOf(PodInterface pod) => switches.Single(s => s.Node.Name == pod.Pod["spec"].Text("nodeName"));

    private static UInt128 NumberOf(IPAddress address) => IpAddress.From(address).Bits;

    private sealed record Place(LabSwitch Switch, ushort Port, UInt128 Mac);
}
