using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>
/// Finds the connection to a Service for packets that no Service's address and port match: fragments, ICMP errors, and TCP after its Service was deleted.
/// They are looked up in the Services' conntrack zone without translation, and then pass the table Conntrack again.
/// </summary>
/// <remarks>The kernel datapath continues with the reassembled datagram. The userspace datapath needs <see cref="UserspaceFragmentFlows"/>.</remarks>
internal static class ServiceLookupFlows
{
    // Destination unreachable, time exceeded, parameter problem; for IPv6 also packet too big.
    private static readonly byte[] s_errors = [3, 11, 12], s_errorsV6 = [1, 2, 3, 4];

    public static IEnumerable<Flow> For(NetworkParameters network, Cookie cookie, bool v6)
    {
        var family = Family(v6);
        var firstPass = family.FromPodOrHost().InNetwork(network).Reg(ServiceLayout.LookedUp, 0);
        ActionList lookUp =
            [FlowAction.Load(ServiceLayout.LookedUp, 1), FlowAction.Ct(zone: ServiceLayout.ServiceZone, table: (byte)PipelineTable.Conntrack)];

        var fragments = network.IsUserspace ? UserspaceFragmentFlows.For(firstPass, cookie, v6)
            : [Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.LookUp, firstPass.IpFrag(IpFragment.Yes), [.. lookUp])];
        foreach (var flow in fragments)
            yield return flow;
        foreach (var error in v6 ? s_errorsV6.Select(firstPass.Icmp6().IcmpV6Type) : s_errors.Select(firstPass.Icmp().IcmpType))
            yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.LookUp, error, [.. lookUp]);
        yield return Flow(cookie, PipelineTable.ConntrackState, ServicePriority.ConntrackState.LookUp,
            firstPass.UnknownMidStream().Reg(RegisterLayout.Translated, 0).Reg(ServiceLayout.ZoneChecked, 0),
                [FlowAction.Load(ServiceLayout.Refused, 0), .. lookUp]);
        var secondPass = family.Reg(ServiceLayout.LookedUp, 1);
        yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.LookupHit, secondPass.CtState(CtStates.Est | CtStates.Trk, CtStates.Rpl),
            ServiceFlows.Translate(ServiceLayout.EndpointConntrackTable));
        yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.LookupHit, secondPass.CtState(CtStates.Rel | CtStates.Trk, CtStates.Rpl),
            TranslateError(ServiceLayout.ServiceZone, ServiceLayout.EndpointConntrackTable));
    }

    /// <summary>Translates an ICMP error that travels from client to server. The kernel does so only with <c>commit</c>, which adds no entry here.</summary>
    public static FlowAction TranslateError(ushort zone, PipelineTable next) =>
        FlowAction.Ct(commit: true, zone: zone, table: (byte)next, nat: NatAction.Existing);

    /// <summary>TCP packets other than a SYN that match no connection in the zone of the last lookup.</summary>
    public static Match UnknownMidStream(this Match match) =>
        match.NwProto(PortRange.Tcp).CtState(CtStates.Trk, CtStates.Est).TcpFlags(0, TcpFlag.Syn);
}
