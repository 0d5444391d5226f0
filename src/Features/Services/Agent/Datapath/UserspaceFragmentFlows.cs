using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>Lets a fragmented datagram begin a connection to a Service on the userspace datapath, where only its first fragment has a port to match.</summary>
/// <remarks>
/// There, conntrack queues fragments until the datagram is complete, and all of them continue with the actions and registers of the one that came last. So
/// these flows make the first fragment come last. Two ct() lookups each yield all fragments. The first lookup's later fragments are queued in the Services'
/// zone, and the first fragment of the second lookup completes them. A queue belongs to one recirculation, so both lookups must have equal table and registers.
/// </remarks>
internal static class UserspaceFragmentFlows
{
    /// <param name="lookUp">Matches the packets of pods and the host that have not had their conntrack lookup for Services yet.</param>
    public static IEnumerable<Flow> For(Match lookUp, Cookie cookie, bool v6)
    {
        const PipelineTable table = PipelineTable.Conntrack;
        yield return Flow(cookie, table, ServicePriority.Conntrack.LookUp, lookUp.IpFrag(IpFragment.Yes),
            FlowAction.Load(ServiceLayout.LookedUp, 1), Reassemble(ServiceLayout.MasqueradeZone), Reassemble(ServiceLayout.ServiceZone));
        var (first, later) = (Pending(v6).IpFrag(IpFragment.First), Pending(v6).IpFrag(IpFragment.Later));
        yield return Flow(cookie, table, ServicePriority.Conntrack.Reorder, later.CtZone(ServiceLayout.MasqueradeZone),
            FlowAction.Ct(zone: ServiceLayout.ServiceZone));
        yield return Flow(cookie, table, ServicePriority.Conntrack.Reorder, first.CtZone(ServiceLayout.MasqueradeZone));
        yield return Flow(cookie, table, ServicePriority.Conntrack.Reorder, later.CtZone(ServiceLayout.ServiceZone));
        yield return NotToService(table, ServicePriority.Conntrack.FirstFragment, cookie, v6);
    }

    /// <summary>A first fragment that matches no Service must release the queued ones too.</summary>
    public static Flow NotToService(PipelineTable table, ushort priority, Cookie cookie, bool v6) => Flow(cookie, table, priority,
        Pending(v6).IpFrag(IpFragment.First), FlowAction.Load(ServiceLayout.Reordered, 1), Reassemble(ServiceLayout.ServiceZone));

    /// <summary>
    /// IPv4 fragments between a pod and itself. Setting an address would damage the later ones, whose payload the userspace datapath takes for a UDP header
    /// with a checksum. Conntrack changes the address instead, and either direction may create its entry.
    /// </summary>
    /// <param name="hairpinSource">The source address that the pod sees on its hairpin connections.</param>
    public static IEnumerable<Flow> ForHairpin(NetworkParameters network, PodEndpoint pod, IpAddress address, IpAddress hairpinSource, Cookie cookie)
    {
        var sent = Match.Any.From(pod.Port).From(address).IpFrag(IpFragment.Yes);
        yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.HairpinFragment, sent.To(hairpinSource),
            Commit(NatAction.Dst(address.ToIPAddress())), ServiceFlows.Translate(ServiceLayout.EndpointConntrackTable));
        yield return Flow(cookie, ServiceLayout.EndpointConntrackTable, ServicePriority.EndpointConntrack.HairpinFragment, sent.To(address),
            [Commit(NatAction.Src(hairpinSource.ToIPAddress())), .. PodFlows.SetMacs(network, pod), FlowAction.ToInPort]);

        static FlowAction Commit(NatAction nat) => FlowAction.Ct(commit: true, zone: ServiceLayout.MasqueradeZone, nat: nat);
    }

    private static Match Pending(bool v6) => Family(v6).Reg(ServiceLayout.LookedUp, 1).Reg(ServiceLayout.Reordered, 0);

    private static FlowAction Reassemble(ushort zone) => FlowAction.Ct(zone: zone, table: (byte)PipelineTable.Conntrack);
}
