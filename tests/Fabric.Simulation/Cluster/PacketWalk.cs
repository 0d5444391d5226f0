using Fabric.Entities;
using Fabric.Messages;
using Fabric.Node.Options;
using Fabric.Ovs.OpenFlow;
using Fabric.Ovs.Tracing;
using OfPort = Fabric.Ovs.OpenFlow.OfPort;

namespace Fabric.Simulation;

/// <summary>Sends packets from pod to pod through the flow tables of the machines, and says where they end.</summary>
/// <remarks>
/// It knows nothing of the pipeline. Each packet is the first of its connection. The tables are taken once, when the walk is made.
/// </remarks>
internal sealed class PacketWalk(IReadOnlyList<SimulatedMachine> machines)
{
    private const int Syn = 2;

    private readonly Dictionary<SimulatedMachine, FlowTables> _tables =
        machines.ToDictionary(m => m, m => FlowTables.Of(m.Switch.Flows.Values));

    /// <summary>Why a packet from one pod does not come out at another's port, or null.</summary>
    public string? WhyNotReached(Endpoint from, Endpoint to)
    {
        var at = from.Machine;
        var verdict = PacketTrace.Run(_tables[at], PacketOf(from, to)).Verdict;
        if (verdict is TraceVerdict.Sent { Outputs: [var tunnelled] } && tunnelled.Port == TunnelPort(at))
        {
            var vtep = tunnelled.Packet[OxmField.TunDst];
            if (machines.FirstOrDefault(m => IpAddress.Parse(m.Spec.Vtep).Bits == vtep) is not { } target)
                return $"{at.Spec.Name} sends it to the VTEP {IpAddress.V4((uint)vtep)}, where nobody is";
            var received = tunnelled.Packet.With(OxmField.InPort, TunnelPort(target).Value)
                .With(OxmField.TunSrc, IpAddress.Parse(at.Spec.Vtep).Bits);
            at = target;
            verdict = PacketTrace.Run(_tables[at], received).Verdict;
        }
        return ReferenceEquals(at, to.Machine) && verdict is TraceVerdict.Sent { Outputs: [var output] }
            && output.Port == (uint)to.OfPort && output.Packet[OxmField.EthDst] == to.Mac.Bits
            ? null
            : $"on {at.Spec.Name} it is {verdict}";
    }

    private static OfPort TunnelPort(SimulatedMachine machine) =>
        (uint)(machine.Switch.Rows[NodeParameters.TunnelPort.Value].OfPort ?? 0);

    // TCP, so that no rule for neighbour discovery is meant.
    private static Packet PacketOf(Endpoint from, Endpoint to) => Packet.From(
        (from.Address.IsV6 ? Match.Any.Tcp6() : Match.Any.Tcp())
            .InPort((uint)from.OfPort)
            .With(OxmField.TcpFlags, Syn)
            .With(OxmField.EthSrc, from.Mac.Bits)
            .With(OxmField.EthDst, VirtualMac.Value.Bits)
            .With(from.Address.IsV6 ? OxmField.Ipv6Src : OxmField.IpSrc, from.Address.Bits)
            .With(to.Address.IsV6 ? OxmField.Ipv6Dst : OxmField.IpDst, to.Address.Bits));

    /// <summary>One address of an attached pod.</summary>
    internal sealed record Endpoint(SimulatedMachine Machine, int OfPort, MacAddress Mac, IpAddress Address);
}
