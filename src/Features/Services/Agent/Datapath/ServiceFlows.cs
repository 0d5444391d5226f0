using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>
/// The flows by which pods reach Services. A packet is translated to its endpoint before conntrack sees it in the network's zone, so policies, peers and the
/// endpoint itself see a connection from the client to the endpoint.
/// </summary>
public static class ServiceFlows
{
    /// <summary>The ICMP types of "destination unreachable".</summary>
    private const byte Unreachable = 3, UnreachableV6 = 1;

    /// <summary>The source address of hairpin connections, which a Service sends back to the client pod. Replies to it go to the bridge.</summary>
    private static readonly IpAddress[] s_hairpinSources = [IpAddress.Parse("169.254.1.2"), IpAddress.Parse("100::2")];

    /// <summary>The flows that all Services share. Deterministic: equal input gives equal flows in equal order.</summary>
    public static ImmutableArray<Flow> For(NetworkParameters network, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        if (network.Gateway is not { } gateway)
            return [];
        var cookie = new Cookie(ServicesFeature.FlowKind, ownerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        Add(ServiceLayout.ConntrackTable, ServicePriority.ServiceConntrack.Invalid, Match.Any.CtState(CtStates.Inv | CtStates.Trk));
        Add(ServiceLayout.ConntrackTable, ServicePriority.ServiceConntrack.Preexisting,
            Match.Any.Reg(ServiceLayout.ZoneChecked, 1).CtState(CtStates.Trk, CtStates.New), FlowAction.Resubmit((byte)PipelineTable.ConntrackState));
        Add(ServiceLayout.ConntrackTable, ServicePriority.ServiceConntrack.Known,
            Match.Any.CtState(CtStates.Trk, CtStates.New), Goto(ServiceLayout.EndpointConntrackTable));
        Add(ServiceLayout.ConntrackTable, FlowPriority.Default, Match.Any,
            FlowAction.Resubmit((byte)ServiceLayout.AffinityTable), Goto(ServiceLayout.LoadBalanceTable));
        Add(ServiceLayout.AffinityTable, FlowPriority.Default, Match.Any);
        Add(ServiceLayout.LoadBalanceTable, ServicePriority.ServiceLoadBalance.Affinity,
            Match.Any.Reg(ServiceLayout.HasAffinity, 1), Goto(ServiceLayout.EndpointDnatTable));
        Add(ServiceLayout.LoadBalanceTable, FlowPriority.Default, Match.Any);
        // The endpoint that session affinity remembers no longer exists, so another one is chosen.
        Add(ServiceLayout.EndpointDnatTable, FlowPriority.Default, Match.Any, AffinityFlows.ChooseAgain);
        foreach (var v6 in new[] { false, true })
            AddFamily(v6);
        Add(ServiceLayout.EndpointConntrackTable, FlowPriority.Default, Match.Any);
        return flows.ToImmutable();

        void AddFamily(bool v6)
        {
            var family = Family(v6);
            // A connection that predates these flows: its network's zone tracks it with the Service's address as destination, and the host translates it.
            Add(ServiceLayout.ConntrackTable, ServicePriority.ServiceConntrack.MidStream,
                family.NwProto(PortRange.Tcp).Reg(ServiceLayout.ZoneChecked, 0).CtState(CtStates.New | CtStates.Trk).TcpFlags(0, TcpFlag.Syn),
                FlowAction.Load(ServiceLayout.ZoneChecked, 1), FlowAction.Ct(zoneField: RegisterLayout.Zone, table: (byte)ServiceLayout.ConntrackTable));
            var (source, target) = v6 ? (OxmField.Ipv6Src, OxmField.Ipv6Dst) : (OxmField.IpSrc, OxmField.IpDst);
            var hairpinReply = Match.Any.FromSource(PacketSource.Pod).InNetwork(network).To(s_hairpinSources[v6 ? 1 : 0]);
            Add(PipelineTable.Conntrack, ServicePriority.Conntrack.HairpinReply, hairpinReply,
                FlowAction.Move(source, target), Translate(ServiceLayout.EndpointConntrackTable));
            Add(PipelineTable.Conntrack, ServicePriority.Conntrack.HairpinError,
                v6 ? hairpinReply.Icmp6().IcmpV6Type(UnreachableV6) : hairpinReply.Icmp().IcmpType(Unreachable),
                FlowAction.Ct(zone: ServiceLayout.MasqueradeZone, nat: NatAction.Existing), Translate(ServiceLayout.EndpointConntrackTable));
            flows.AddRange(ServiceLookupFlows.For(network, cookie, v6));
            flows.AddRange(SourcePortFlows.For(network, cookie, v6));
            FlowAction[] backToPod =
                [FlowAction.Move(OxmField.EthSrc, OxmField.EthDst), FlowAction.SetField(OxmField.EthSrc, network.VirtualMac.Bits), FlowAction.ToInPort];
            Add(ServiceLayout.EndpointConntrackTable, ServicePriority.EndpointConntrack.HairpinReply, family.CtState(CtStates.Rpl | CtStates.Trk), backToPod);
            Add(ServiceLayout.EndpointConntrackTable, ServicePriority.EndpointConntrack.HairpinDatagram,
                Match.Any.FromSource(PacketSource.Pod).From(s_hairpinSources[v6 ? 1 : 0]), backToPod);
            Add(ServiceLayout.EndpointConntrackTable, ServicePriority.EndpointConntrack.Track, family,
                FlowAction.Load(RegisterLayout.Translated, 1), ServiceGroups.Track);
            Add(PipelineTable.Forward, ServicePriority.Forward.Refused, family.InNetwork(network).Reg(ServiceLayout.Refused, 1),
                FlowAction.SetField(OxmField.EthSrc, VirtualMac.RejectMarker.Bits), FlowAction.SetField(OxmField.EthDst, gateway.Mac.Bits),
                FlowAction.Load(RegisterLayout.OutPort, gateway.Port.Value), Goto(AfterForward));
            AddRefusal(family);
            AddCommit(family);
            Add(PipelineTable.Output, ServicePriority.Output.MasqueradedReply,
                family.CtState(CtStates.Rpl | CtStates.Trk).Reg(ServiceLayout.CtToServiceAndMasqueraded, 3),
                FlowAction.Ct(zone: ServiceLayout.MasqueradeZone, table: (byte)PipelineTable.Output, nat: NatAction.Existing));
            Add(PipelineTable.Output, ServicePriority.Output.ServiceReply, family.CtState(CtStates.Rpl | CtStates.Trk).Reg(ServiceLayout.CtToService, 1),
                Translate(PipelineTable.Output));
        }

        // A refused connection has no server that policies could match. It only reaches the host's reject rule, and its pod gets the answer.
        void AddRefusal(Match family)
        {
            var refused = family.FromSource(PacketSource.Pod).Reg(ServiceLayout.Refused, 1);
            Add(PipelineTable.ConntrackState, ServicePriority.ConntrackState.Refused, refused, Goto(PipelineTable.Forward));
            Add(PipelineTable.ConntrackState, ServicePriority.ConntrackState.Refused,
                family.FromSource(PacketSource.Gateway).CtState(CtStates.Rpl | CtStates.Trk).Reg(ServiceLayout.CtRefused, 1), Goto(PipelineTable.Forward));
            Add(PipelineTable.Commit, ServicePriority.Commit.Refused, refused.CtState(CtStates.New | CtStates.Trk),
                FlowAction.Ct(commit: true, zoneField: RegisterLayout.Zone, exec: [FlowAction.Load(ServiceLayout.CtRefused, 1)]), Goto(PipelineTable.Output));
        }

        // Marks whether a connection is to a Service. A connection may reuse the conntrack entry of an earlier one with the same addresses and ports, so
        // a mark that no longer fits is rewritten.
        void AddCommit(Match family)
        {
            var translated = family.Reg(RegisterLayout.Translated, 1);
            Commit(ServicePriority.Commit.ToService, translated.CtState(CtStates.New | CtStates.Trk), 2);
            Commit(ServicePriority.Commit.ToService, translated.CtState(CtStates.Est | CtStates.Trk, CtStates.Rpl).Reg(ServiceLayout.CtToService, 0), 2);
            var direct = family.Reg(RegisterLayout.Translated, 0).CtState(CtStates.Trk, CtStates.Rpl).Reg(ServiceLayout.CtToService, 1);
            Commit(ServicePriority.Commit.NoLongerToService, direct.FromSource(PacketSource.Gateway), 1);
            Commit(ServicePriority.Commit.NoLongerToService, direct.FromSource(PacketSource.Pod), 0);
            Commit(ServicePriority.Commit.NoLongerToService, direct.FromSource(PacketSource.Tunnel), 0);
        }

        void Commit(ushort priority, Match match, uint mark) => Add(PipelineTable.Commit, priority, match, CommitWithMark(mark));

        void Add(PipelineTable table, ushort priority, Match match, params ReadOnlySpan<FlowAction> actions) =>
            flows.Add(Flow(cookie, table, priority, match, actions));
    }

    /// <summary>Commits the connection with the policy rules that allowed it, and outputs the packet.</summary>
    /// <param name="mark">Two bits of ct_mark: 1 if the connection comes from the gateway, plus 2 if it is to a Service.</param>
    internal static FlowAction[] CommitWithMark(uint mark) =>
    [
        FlowAction.Ct(commit: true, zoneField: RegisterLayout.Zone, exec:
        [
            FlowAction.Load(ServiceLayout.CtFromGatewayAndToService, mark), FlowAction.Move(ServiceLayout.Masqueraded, ServiceLayout.CtMasqueraded),
            FlowAction.Move(RegisterLayout.IngressRule, ConntrackLayout.IngressRule), FlowAction.Move(RegisterLayout.EgressRule, ConntrackLayout.EgressRule),
        ]),
        Goto(PipelineTable.Output),
    ];

    /// <summary>The flows of one pod. They deliver its hairpin traffic regardless of policies, and resolve its source port clashes.</summary>
    public static IEnumerable<Flow> ForPod(NetworkParameters network, PodEndpoint pod)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(pod);
        var cookie = new Cookie(FlowKind.Pod, pod.OwnerId);
        return pod.Addresses.SelectMany(For);

        IEnumerable<Flow> For(IpAddress address)
        {
            var (fromPod, hairpinSource) = (Match.Any.From(pod.Port).From(address), s_hairpinSources[address.IsV6 ? 1 : 0]);
            return
            [
                Flow(cookie, ServiceLayout.EndpointConntrackTable, ServicePriority.EndpointConntrack.Hairpin, fromPod.To(address),
                [
                    FlowAction.SetField(address.IsV6 ? OxmField.Ipv6Src : OxmField.IpSrc, hairpinSource.ToIPAddress()),
                    .. PodFlows.SetMacs(network, pod), FlowAction.ToInPort,
                ]),
                // Only conntrack can restore the address in the datagram that an ICMP error quotes.
                Flow(cookie, ServiceLayout.EndpointConntrackTable, ServicePriority.EndpointConntrack.HairpinDatagram,
                    fromPod.To(address).NwProto(PortRange.Udp).IpFrag(IpFragment.No),
                    FlowAction.Ct(commit: true, zone: ServiceLayout.MasqueradeZone, table: (byte)ServiceLayout.EndpointConntrackTable,
                        nat: NatAction.Src(hairpinSource.ToIPAddress()))),
                SourcePortFlows.RemapPort(fromPod, address, cookie),
                .. network.IsUserspace && !address.IsV6 ? UserspaceFragmentFlows.ForHairpin(network, pod, address, hairpinSource, cookie) : [],
            ];
        }
    }

    /// <summary>
    /// The flows of one frontend (a Service port in one IP family): one per address and one per select group, regardless of its endpoints.
    /// With session affinity, also one per endpoint, and a second one per group.
    /// </summary>
    /// <param name="hostAddresses">
    /// The host's addresses. A ClusterIP that the host also has is left to the host. A Service's other addresses are often on the host's interfaces,
    /// and the Service takes just one port of them.
    /// </param>
    public static ImmutableArray<Flow> For(
        NetworkParameters network, ServiceFrontend frontend, IReadOnlySet<IpAddress> hostAddresses, ulong ownerId, ServiceScope scope = ServiceScope.Pods)
    {
        ArgumentNullException.ThrowIfNull(network);
        ArgumentNullException.ThrowIfNull(frontend);
        ArgumentNullException.ThrowIfNull(hostAddresses);
        var cookie = new Cookie(ServicesFeature.FlowKind, ownerId);
        var flows = ImmutableArray.CreateBuilder<Flow>();
        var isForAll = scope == ServiceScope.All;
        var toPort = Family(frontend.IsV6).InNetwork(network).NwProto(frontend.Protocol).TpDst(frontend.Port);
        foreach (var address in frontend.Addresses.Where(a => a.Kind != ServiceAddressKind.Cluster || !hostAddresses.Contains(a.Address)))
        {
            var to = toPort.To(address.Address);
            to = isForAll && address.Kind == ServiceAddressKind.Cluster ? to.FromPodOrHost() : to.FromSource(PacketSource.Pod);
            var enter = EntryActions(frontend, ServiceGroups.PolicyOf(frontend, address.Kind));
            if (address.Kind != ServiceAddressKind.LoadBalancer || frontend.SourceRanges is not { } ranges)
            {
                flows.Add(Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.Frontend, to, [.. enter]));
                continue;
            }
            flows.AddRange(ranges.Distinct().Select(
                range => Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.SourceRange, to.From(range), [.. enter])));
            flows.Add(Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.Frontend, to));
        }
        if (frontend.NodePort != 0)
            flows.Add(NodePortFlows.ForNodePort(frontend, cookie));
        if (isForAll)
            flows.AddRange(HostServiceFlows.For(network, frontend, hostAddresses, ownerId));
        foreach (var policy in FrontendGroups.PoliciesOf(frontend, scope))
        {
            var group = ServiceGroups.IdOf(frontend, policy);
            flows.AddRange(frontend.AffinitySeconds > 0 ? AffinityFlows.For(frontend, policy, cookie) :
            [
                Flow(cookie, ServiceLayout.LoadBalanceTable, ServicePriority.ServiceLoadBalance.Choose, Match.Any.Reg(RegisterLayout.SelectGroup, group),
                    FlowAction.Group(group)),
            ]);
        }
        return flows.ToImmutable();
    }

    /// <summary>Refuses connections to the ports of a ClusterIP that no frontend has.</summary>
    internal static Flow RejectUnknownPorts(NetworkParameters network, IpAddress clusterIp, ulong ownerId) => Flow(
        new Cookie(ServicesFeature.FlowKind, ownerId), PipelineTable.Conntrack, ServicePriority.Conntrack.UnknownPort,
        Match.Any.FromPodOrHost().InNetwork(network).To(clusterIp), FlowAction.Load(ServiceLayout.Refused, 1), ServiceGroups.Track);

    /// <summary>The actions that start processing a packet to a Service.</summary>
    internal static ActionList EntryActions(ServiceFrontend frontend, TrafficPolicy policy) =>
        [FlowAction.Load(RegisterLayout.SelectGroup, ServiceGroups.IdOf(frontend, policy)), Translate(ServiceLayout.ConntrackTable)];

    /// <summary>Looks up the connection in the Service zone, and translates packets of a known connection.</summary>
    internal static FlowAction Translate(PipelineTable next) =>
        FlowAction.Ct(zone: ServiceLayout.ServiceZone, table: (byte)next, nat: NatAction.Existing);
}
