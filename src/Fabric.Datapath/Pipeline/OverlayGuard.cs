using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Datapath.Pipeline;

/// <summary>
/// Keeps pods from sending to a VTEP's overlay port. Such a packet would be masqueraded as this node, which the peer trusts. The peer would then
/// decapsulate it, with an inner source of the pod's choice.
/// </summary>
/// <remarks>
/// The guard precedes connection tracking, so it also applies to established connections. The host's forward chain covers the remaining case: packets
/// that DNAT on the host redirects to an overlay port.
/// </remarks>
internal static class OverlayGuard
{
    private const byte Gre = 47;

    internal static void AddTo(
        ImmutableArray<Flow>.Builder flows, Cookie cookie, NetworkParameters network, IEnumerable<IpAddress> vteps)
    {
        // A network without a gateway has no path to a VTEP, and may itself use the VTEP's address.
        if (network.Gateway is null)
            return;
        foreach (var vtep in vteps)
        {
            var toVtep = Match.Any.InNetwork(network).To(vtep);
            if (network.OverlayUdpPort != 0)
            {
                flows.Add(Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.SpoofGuard.Overlay,
                    toVtep.NwProto(17).TpDst(network.OverlayUdpPort)));
            }

            flows.Add(Flow(cookie, PipelineTable.SpoofGuard, FlowPriority.SpoofGuard.Overlay, toVtep.NwProto(Gre)));
        }
    }
}
