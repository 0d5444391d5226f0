using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Services.Agent;

/// <summary>
/// The flows by which pods reach the node ports and host ports of all nodes. Their own bridge translates these connections, so that policies at both ends
/// see the pod and the real server.
/// </summary>
public static class NodePortFlows
{
    /// <summary>Four bits choose among one peer's endpoints. Linux gives <c>connect</c> only even ports, so the lowest bit is left out.</summary>
    private const int Choices = 16, PortShift = 1;

    /// <summary>The flows that all nodes share.</summary>
    public static IEnumerable<Flow> For(NetworkParameters network, ulong ownerId)
    {
        ArgumentNullException.ThrowIfNull(network);
        var cookie = new Cookie(ServicesFeature.FlowKind, ownerId);
        foreach (var v6 in network.Gateway!.PodCidrs.Select(block => block.IsV6).Distinct().Order())
        {
            // The host would send the packet back as one of an external client, whose endpoint no egress rule sees.
            yield return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.PodToPortal, FromPods(network).To(ServicePortal.Addresses(v6)));
            yield return Flow(cookie, ServiceLayout.HostPortTable, ServicePriority.HostPort.Track, Family(v6), ServiceGroups.Track);
            if (network.IsUserspace)
                yield return UserspaceFragmentFlows.NotToService(ServiceLayout.HostPortTable, ServicePriority.HostPort.FirstFragment, cookie, v6);
        }
        yield return Flow(cookie, ServiceLayout.NodePortTable, FlowPriority.Default, Match.Any, Goto(ServiceLayout.HostPortTable));
        yield return Flow(cookie, ServiceLayout.HostPortTable, FlowPriority.Default, Match.Any);
    }

    /// <summary>Looks up the destination port of the pods' packets to one address of a node.</summary>
    /// <param name="peer">Null for this node.</param>
    /// <param name="nodePortCidrs">The addresses at which node ports are open; empty: all.</param>
    public static Flow ForAddress(NetworkParameters network, IpAddress address, Peer? peer, ImmutableArray<Cidr> nodePortCidrs, Cookie cookie)
    {
        var hasNodePorts = nodePortCidrs.IsEmpty || nodePortCidrs.Any(block => block.Contains(address));
        FlowAction[] identify = peer is null ? [] : [FlowAction.Load(ServiceLayout.ToPeerAddress, 1), .. PeerNumber.Load(peer)];
        return Flow(cookie, PipelineTable.Conntrack, ServicePriority.Conntrack.NodeAddress, FromPods(network).To(address),
            [.. identify, Goto(hasNodePorts ? ServiceLayout.NodePortTable : ServiceLayout.HostPortTable)]);
    }

    /// <summary>Translates the pods' connections to a node's host ports.</summary>
    /// <param name="peer">Null for this node.</param>
    public static IEnumerable<Flow> ForHostPorts(IEnumerable<PodHostPort> hostPorts, Peer? peer, Cookie cookie)
    {
        var toNode = peer is null ? Match.Any.Reg(ServiceLayout.ToPeerAddress, 0) : Match.Any.IsFor(peer);
        var targets = from hostPort in hostPorts
                      let protocol = ProtocolOf(hostPort)
                      where protocol is not null
                      let toFamily = hostPort.Pod.IsV6 ? toNode.Ipv6() : toNode.Ip()
                      let toAddress = hostPort.Port.Address is { Bits: var bits } address && bits != 0 ? toFamily.To(address) : toFamily
                      select (Match: toAddress, Protocol: protocol.Value, Port: (ushort)hostPort.Port.Port, HostPort: hostPort);
        foreach (var (match, protocol, port, hostPort) in targets.DistinctBy(target => (target.Match, target.Protocol, target.Port)))
        {
            yield return Flow(cookie, ServiceLayout.HostPortTable, ServicePriority.HostPort.Mapping, match.NwProto(protocol).TpDst(port),
                FlowAction.Load(ServiceLayout.DialledPort, port), FlowAction.Load(ServiceLayout.DialledProtocol, protocol),
                ServiceFlows.Translate(ServiceLayout.ConntrackTable));
            yield return Flow(cookie, ServiceLayout.LoadBalanceTable, ServicePriority.ServiceLoadBalance.Choose,
                match.Reg(ServiceLayout.DialledPort, port).Reg(ServiceLayout.DialledProtocol, protocol),
                ServiceGroups.DnatTo(new ServiceEndpoint(hostPort.Pod, (ushort)hostPort.Port.ContainerPort)));
        }
    }

    /// <summary>At a peer's node port with the external traffic policy Local, a pod gets that peer's endpoints or nothing, as from kube-proxy.</summary>
    /// <param name="peerOf">The peer that has an endpoint's address; null if none has.</param>
    /// <remarks>Flows choose the endpoint, because a group's number has no room for the peer.</remarks>
    public static IEnumerable<Flow> ForLocalPolicy(ServiceFrontend frontend, Func<IpAddress, Peer?> peerOf, Cookie cookie)
    {
        ArgumentNullException.ThrowIfNull(frontend);
        const PipelineTable table = ServiceLayout.LoadBalanceTable;
        var toFrontend = Family(frontend.IsV6).Reg(RegisterLayout.SelectGroup, ServiceGroups.IdOf(frontend, TrafficPolicy.Cluster));
        yield return Flow(cookie, table, ServicePriority.ServiceLoadBalance.NoPeerEndpoint, toFrontend.Reg(ServiceLayout.ToPeerAddress, 1));
        foreach (var onPeer in frontend.Endpoints.Concat(frontend.HintedAway ?? []).GroupBy(endpoint => peerOf(endpoint.Address)).Where(g => g.Key is not null))
        {
            var (toPeer, endpoints) = (toFrontend.IsFor(onPeer.Key!), onPeer.Order().ToArray());
            yield return Flow(cookie, table, ServicePriority.ServiceLoadBalance.FirstPeerEndpoint, toPeer, ServiceGroups.DnatTo(endpoints[0]));
            foreach (var choice in Enumerable.Range(0, Choices).Where(choice => choice % endpoints.Length != 0))
            {
                yield return Flow(cookie, table, ServicePriority.ServiceLoadBalance.PeerEndpoint, Choose(toPeer, frontend, choice),
                    ServiceGroups.DnatTo(endpoints[choice % endpoints.Length]));
            }
        }
    }

    internal static Flow ForNodePort(ServiceFrontend frontend, Cookie cookie) => Flow(
        cookie, ServiceLayout.NodePortTable, ServicePriority.NodePort.Frontend, Family(frontend.IsV6).NwProto(frontend.Protocol).TpDst(frontend.NodePort),
        [.. ServiceFlows.EntryActions(frontend, TrafficPolicy.Cluster)]);

    /// <returns>Null if the host port is invalid. Those of peers come from the cluster store.</returns>
    internal static byte? ProtocolOf(PodHostPort hostPort)
    {
        var hasValidPorts = hostPort.Port is { Port: > 0 and <= ushort.MaxValue, ContainerPort: > 0 and <= ushort.MaxValue };
        if (!hasValidPorts || !hostPort.Port.AppliesToFamily(hostPort.Pod.IsV6))
            return null;
        return hostPort.Port.Protocol switch { "tcp" => PortRange.Tcp, "udp" => PortRange.Udp, "sctp" => PortRange.Sctp, _ => null };
    }

    /// <summary>With session affinity the client's address decides, and otherwise its port.</summary>
    private static Match Choose(Match match, ServiceFrontend frontend, int choice) => frontend.AffinitySeconds > 0
        ? match.Reg((frontend.IsV6 ? OxmField.Ipv6Src : OxmField.IpSrc)[0, 3], (uint)choice)
        : match.NwProto(frontend.Protocol).TpSrc((ushort)(choice << PortShift), (Choices - 1) << PortShift);

    private static Match FromPods(NetworkParameters network) => Match.Any.FromSource(PacketSource.Pod).InNetwork(network);
}
