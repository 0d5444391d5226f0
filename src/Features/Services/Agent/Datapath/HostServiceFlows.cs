using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>
/// The flows, in addition to <see cref="ServiceFlows"/>, by which the node and external clients reach Services. Packets
/// from the host arrive on the gateway port, with the host's source address towards pods if the node itself is the client.
/// </summary>
/// <remarks>
/// An endpoint's replies must return to this bridge, which translated the connection. Those of local pods always do, and so do those of pods on
/// peers (<see cref="RelayFlows"/>). Endpoints reached through the host reply to <see cref="ServicePortal.SnatAddress"/>.
/// </remarks>
public static class HostServiceFlows
{
    /// <summary>The flows that all Services share. Deterministic: equal input gives equal flows in equal order.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        if (network.Gateway is not { } gateway)
            return [];
        var cookie = new Cookie(ServicesFeature.FlowKind, ownerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        foreach (var v6 in gateway.PodCidrs.Select(block => block.IsV6).Distinct().Order())
            AddFamily(v6);
        Add(ServiceLayout.SourceTable, FlowPriority.Default, Match.Any);
        return flows.ToImmutable();

        void AddFamily(bool v6)
        {
            var (family, client) = (Family(v6), ServicePortal.SnatAddress(v6));
            var host = family.FromSource(PacketSource.Gateway);
            Add(PipelineTable.Conntrack, ServicePriority.Conntrack.HairpinReply, Match.Any.FromSource(PacketSource.Gateway).InNetwork(network).To(client),
                FlowAction.Load(ServiceLayout.HostReply, 1), Masquerade(NatAction.Existing));
            flows.AddRange(SourcePortFlows.ForNode(network, GatewayEndpoint.HostSourceOf(gateway.PodCidrs.First(block => block.IsV6 == v6)), cookie));
            Add(PipelineTable.ConntrackState, ServicePriority.ConntrackState.RefusedToHost, host.Reg(ServiceLayout.Refused, 1), SnatTo(client));
            AddEndpoints(v6, host, client);
            var reply = family.CtState(CtStates.Rpl | CtStates.Trk).Reg(ServiceLayout.HostReply, 1);
            ActionList reverseDnat =
            [
                FlowAction.Load(ServiceLayout.HostReply, 0),
                FlowAction.Ct(zone: ServiceLayout.ServiceZone, table: (byte)ServiceLayout.SourceTable, nat: NatAction.Existing),
            ];
            // An ICMP error gets the SNAT address as its source. The host sends "port unreachable" from one of its own addresses, and would drop a
            // packet that arrives with that source.
            if (!v6)
            {
                Add(ServiceLayout.SourceTable, ServicePriority.ServiceSource.Error, reply.CtState(CtStates.Rel | CtStates.Rpl | CtStates.Trk),
                    [FlowAction.SetField(OxmField.IpSrc, client.ToIPAddress()), .. reverseDnat]);
            }
            Add(ServiceLayout.SourceTable, ServicePriority.ServiceSource.Reply, reply, [.. reverseDnat]);
            Add(ServiceLayout.SourceTable, ServicePriority.ServiceSource.Unsolicited, family.Reg(ServiceLayout.HostReply, 1));
            Add(ServiceLayout.SourceTable, ServicePriority.ServiceSource.Refused, family.Reg(ServiceLayout.Refused, 1), ToHost(VirtualMac.RejectMarker));
            Add(ServiceLayout.SourceTable, ServicePriority.ServiceSource.ToPeer, family.Reg(ServiceLayout.Masqueraded, 1),
                FlowAction.Load(RegisterLayout.Translated, 1), ServiceGroups.Track);
            Add(ServiceLayout.SourceTable, ServicePriority.ServiceSource.ToHost, family, ToHost(network.VirtualMac));
            var translated = host.Reg(RegisterLayout.Translated, 1);
            Commit(translated.CtState(CtStates.New | CtStates.Trk));
            // Updates the mark of a conntrack entry that is left from an earlier connection with these addresses and ports, but not to a Service.
            Commit(translated.CtState(CtStates.Est | CtStates.Trk, CtStates.Rpl).Reg(ServiceLayout.CtToService, 0));
        }

        void AddEndpoints(bool v6, Match host, IpAddress client)
        {
            const PipelineTable table = ServiceLayout.EndpointConntrackTable;
            foreach (var block in CidrSets.RemoveNested(network.ClusterCidrs.Concat(gateway.PodCidrs)).Where(block => block.IsV6 == v6))
                Add(table, ServicePriority.EndpointConntrack.HostToPod, host.To(block), FlowAction.Load(RegisterLayout.Translated, 1), ServiceGroups.Track);
            // An ICMP error gets its new source first. The node itself may send one for an external client, so the sender does not show whether the connection
            // is masqueraded. Also, the userspace datapath of Open vSwitch 3.1 corrupts an ICMPv6 error whose source NAT has to change.
            var error = host.CtState(CtStates.Rel | CtStates.Trk);
            var translate = ServiceLookupFlows.TranslateError(ServiceLayout.MasqueradeZone, ServiceLayout.SourceTable);
            var (source, gatewayIp) = (v6 ? OxmField.Ipv6Src : OxmField.IpSrc, GatewayEndpoint.GatewayOf(gateway.PodCidrs.First(block => block.IsV6 == v6)));
            Add(table, ServicePriority.EndpointConntrack.ErrorToPeer, error.Reg(ServiceLayout.NeedsMasquerade, 1),
                FlowAction.SetField(source, gatewayIp.ToIPAddress()), FlowAction.Load(ServiceLayout.Masqueraded, 1), translate);
            Add(table, ServicePriority.EndpointConntrack.ExternalToPeer, host.Reg(RegisterLayout.FromNode, 0).Reg(ServiceLayout.NeedsMasquerade, 1),
                FlowAction.Load(ServiceLayout.Masqueraded, 1), SnatTo(gatewayIp));
            Add(table, ServicePriority.EndpointConntrack.ErrorToHost, error, FlowAction.SetField(source, client.ToIPAddress()), translate);
            Add(table, ServicePriority.EndpointConntrack.HostToHost, host, SnatTo(client));
        }

        ReadOnlySpan<FlowAction> ToHost(MacAddress sender) => new[]
        {
            FlowAction.SetField(OxmField.EthSrc, sender.Bits), FlowAction.SetField(OxmField.EthDst, gateway.Mac.Bits), FlowAction.ToInPort,
        };

        // Mark 3: from the gateway, and to a Service.
        void Commit(Match match) => Add(PipelineTable.Commit, ServicePriority.Commit.HostToService, match, ServiceFlows.CommitWithMark(3));

        void Add(PipelineTable table, ushort priority, Match match, params ReadOnlySpan<FlowAction> actions) =>
            flows.Add(Flow(cookie, table, priority, match, actions));
    }

    /// <summary>
    /// The flows of one frontend (a Service port) for the host's connections to its portals. The node itself gets endpoints by the policy for in-cluster
    /// clients, and external clients by the external traffic policy.
    /// </summary>
    /// <param name="hostAddresses">The host's addresses. A source range that contains one of them allows the node itself.</param>
    public static IEnumerable<Flow> For(NetworkParameters network, ServiceFrontend frontend, IReadOnlySet<IpAddress> hostAddresses, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(frontend);
        ArgumentNullException.ThrowIfNull(hostAddresses);
        if (!FrontendGroups.IsExternal(frontend))
            yield break;
        var cookie = new Cookie(ServicesFeature.FlowKind, ownerId);
        var to = Family(frontend.IsV6).InNetwork(network).NwProto(frontend.Protocol);
        var host = to.FromSource(PacketSource.Gateway);
        // A portal is the internal address and port to which the host translates a frontend's connections.
        var portal = frontend.Portal();
        foreach (var flow in UnrestrictedFlows(host.To(portal.Address).TpDst(portal.Port), ServicePriority.Conntrack.Frontend))
            yield return flow;
        if (frontend.SourceRanges is not { } ranges || frontend.Addresses.All(a => a.Kind != ServiceAddressKind.LoadBalancer))
            yield break;
        var restricted = frontend.Portal(isRestricted: true);
        var toRestricted = host.To(restricted.Address).TpDst(restricted.Port);
        // The gateway's addresses are in the pod CIDR, and a source range that covers the pods is not meant to allow the nodes.
        if (hostAddresses.Except(network.Gateway?.Addresses ?? []).Any(address => ranges.Any(range => range.Contains(address))))
        {
            yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.SourceRange, toRestricted.Reg(RegisterLayout.FromNode, 1),
                [.. Enter(TrafficPolicy.Cluster)]);
        }
        foreach (var range in ranges.Distinct())
        {
            yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.SourceRange, toRestricted.Reg(RegisterLayout.FromNode, 0).From(range),
                [.. Enter(frontend.ExternalPolicy)]);
        }
        yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.Frontend, toRestricted);

        IEnumerable<Flow> UnrestrictedFlows(Match match, ushort priority) => frontend.ExternalPolicy == TrafficPolicy.Cluster
            ? [Flow(cookie, PipelineTable.Conntrack, priority, match, [.. Enter(TrafficPolicy.Cluster)])]
            :
            [
                Flow(cookie, PipelineTable.Conntrack, priority, match.Reg(RegisterLayout.FromNode, 1), [.. Enter(TrafficPolicy.Cluster)]),
                Flow(cookie, PipelineTable.Conntrack, priority, match.Reg(RegisterLayout.FromNode, 0), [.. Enter(frontend.ExternalPolicy)]),
            ];

        ActionList Enter(TrafficPolicy policy) => ServiceFlows.EntryActions(frontend, policy);
    }

    /// <summary>Masquerades the external clients of pods in a CIDR whose node accepts no relayed packets, so that their replies return to this node.</summary>
    internal static Flow MasqueradeTo(Cidr pods, Cookie cookie) => Flow(
        cookie, ServiceLayout.EndpointConntrackTable, ServicePriority.EndpointConntrack.MarkPeer,
        Match.Any.FromSource(PacketSource.Gateway).Reg(ServiceLayout.NeedsMasquerade, 0).To(pods),
        FlowAction.Load(ServiceLayout.NeedsMasquerade, 1), FlowAction.Resubmit((byte)ServiceLayout.EndpointConntrackTable));

    /// <summary>Matches packets of pods and of the host. Their source values differ only in the lowest bit.</summary>
    internal static Match FromPodOrHost(this Match match) => match.Reg(RegisterLayout.SourceHighBits, (uint)PacketSource.Gateway >> 1);

    private static FlowAction SnatTo(IpAddress source) => Masquerade(NatAction.Src(source.ToIPAddress()), isNew: true);

    private static FlowAction Masquerade(NatAction nat, bool isNew = false) => FlowAction.Ct(
        commit: isNew, zone: ServiceLayout.MasqueradeZone, table: (byte)ServiceLayout.SourceTable, nat: nat,
        exec: isNew ? [FlowAction.Load(ServiceLayout.CtToService, 1)] : null);
}
