using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Routing.Agent;

/// <summary>Path MTU discovery for pods whose MTU is larger than the tunnel's.</summary>
/// <remarks>
/// A packet that does not fit goes to the host, which routes it back with the tunnel's MTU. So the kernel sends the ICMP error or makes the fragments, also
/// while the agent is down.
/// </remarks>
public static class OversizeFlows
{
    private const int EthernetHeaderBytes = 14;

    public static IEnumerable<Flow> For(NetworkParameters network, int tunnelMtuBytes, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        var (gateway, cookie) = (network.Gateway!, new Cookie(RoutingFeature.FlowKind, ownerId));
        // Policies have seen the whole packet already. Conntrack only says whether it is a reply that must return to an entry node.
        // The lookup can't depend on ct_state: on the kernel datapath, a packet keeps the state that the host's own conntrack gave it.
        var registers = Classify(network, PacketSource.Pod, PipelineTable.Forward).SkipLast(1);
        var lookup = FlowAction.Ct(zoneField: RegisterLayout.Zone, table: (byte)PipelineTable.Forward);
        foreach (var isV6 in gateway.PodCidrs.Select(cidr => cidr.IsV6).Distinct().Order())
        {
            yield return Flow(cookie, PipelineTable.Classifier, RoutingPriority.Classifier.Refragmented,
                Family(isV6).From(gateway.Port).EthDst(RoutingMacs.Oversize.ToEthAddr()),
                [FlowAction.Load(RoutingLayout.Refragmented, 1), .. registers, lookup]);
        }
        yield return Flow(cookie, AfterForward, RoutingPriority.IngressAdmin.Refragmented,
            Match.Any.Reg(RoutingLayout.Refragmented, 1), Goto(PipelineTable.Output));
        yield return Flow(cookie, PipelineTable.Output, RoutingPriority.Output.SizeCheck,
            Match.Any.FromSource(PacketSource.Pod).Reg(RoutingLayout.Refragmented, 0).Reg(RegisterLayout.OutPort, network.TunnelPort.Value).InNetwork(network),
            new CheckPacketLargerAction((ushort)Math.Min(ushort.MaxValue, tunnelMtuBytes + EthernetHeaderBytes), RoutingLayout.Oversize),
            FlowAction.Resubmit((byte)RoutingLayout.TunnelMtuTable));
        yield return ToHost(RoutingPriority.TunnelMtu.Oversize, Match.Any.Reg(RoutingLayout.Oversize, 1));
        // The userspace datapath checks each fragment separately. Send all to the host, which needs the short last fragment too for reassembly.
        foreach (var isV6 in network.IsUserspace ? gateway.PodCidrs.Select(cidr => cidr.IsV6).Distinct().Order().ToArray() : [])
            yield return ToHost(RoutingPriority.TunnelMtu.Fragment, Family(isV6).IpFrag(IpFragment.Yes));
        yield return Flow(cookie, RoutingLayout.TunnelMtuTable, FlowPriority.Default, Match.Any, FlowAction.Output(RegisterLayout.OutPort));

        Flow ToHost(ushort priority, Match match) => Flow(cookie, RoutingLayout.TunnelMtuTable, priority, match,
            FlowAction.SetField(OxmField.EthSrc, RoutingMacs.Oversize.Bits), FlowAction.SetField(OxmField.EthDst, gateway.Mac.Bits),
            FlowAction.Output(new Ovs.OpenFlow.OfPort(gateway.Port.Value)));
    }
}
