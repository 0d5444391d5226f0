using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>Finds the bridge's conntrack entries that a change of a frontend (one port of a Service, in one IP family) makes stale.</summary>
internal static class ServiceConnections
{
    /// <summary>
    /// The conntrack flushes for a changed frontend's UDP connections to removed endpoints. A UDP client keeps sending until it gets an error, whereas a TCP
    /// connection may still be served until it closes.
    /// </summary>
    /// <param name="scope">The clients for which the bridge serves the frontend.</param>
    public static IEnumerable<CtFlush> StaleAfter(FrontendChange change, ServiceScope scope) => change.Old is not { Protocol: PortRange.Udp } old ? [] :
        (from address in old.Addresses
        let policy = ServiceGroups.PolicyOf(old, address.Kind)
        from removed in old.EndpointsFor(policy).Select(e => (e.Address, e.Port))
            .Except((change.New?.EndpointsFor(policy) ?? []).Select(e => (e.Address, e.Port)))
        select new CtFlush
        {
            Zone = ServiceLayout.ServiceZone, Protocol = PortRange.Udp,
            Original = new CtTuple { Destination = address.Address.ToIPAddress(), DestinationPort = old.Port },
            Reply = new CtTuple { Source = removed.Address.ToIPAddress(), SourcePort = removed.Port },
        }).Concat(FrontendGroups.IsExternal(old) ? ForPortals(old, change.New, scope) : []);

    /// <summary>The conntrack flushes for the pods' UDP connections to host ports that no longer lead to the same pod.</summary>
    public static IEnumerable<CtFlush> StaleHostPorts(NodeState before, NodeState after)
    {
        var removed = (before.Services.HostPorts ?? []).Except(after.Services.HostPorts ?? []);
        if (!ReferenceEquals(before.Tunnels, after.Tunnels))
        {
            removed = removed.Concat(before.Tunnels.Values.Where(tunnel => tunnel.HostPorts is [_, ..])
                .SelectMany(tunnel => tunnel.HostPorts!.Value.Except(after.Tunnels.GetValueOrDefault(tunnel.Peer)?.HostPorts ?? [])));
        }
        return removed.Where(hostPort => NodePortFlows.ProtocolOf(hostPort) == PortRange.Udp).Select(hostPort => new CtFlush
        {
            Zone = ServiceLayout.ServiceZone,
            Protocol = PortRange.Udp,
            Original = new CtTuple { DestinationPort = (ushort)hostPort.Port.Port },
            Reply = new CtTuple { Source = hostPort.Pod.ToIPAddress(), SourcePort = (ushort)hostPort.Port.ContainerPort },
        });
    }

    /// <summary>The same for connections to a node port or, through the host, to a portal (the DNAT target for addresses other than the ClusterIP).</summary>
    private static IEnumerable<CtFlush> ForPortals(ServiceFrontend old, ServiceFrontend? @new, ServiceScope scope)
    {
        (IpAddress? Address, ushort Port)[] destinations =
        [
            .. (scope == ServiceScope.All ? [false, true] : Array.Empty<bool>()).Select(isRestricted => old.Portal(isRestricted))
                .Select(p => ((IpAddress?)p.Address, p.Port)),
            .. old.NodePort == 0 ? Array.Empty<(IpAddress?, ushort)>() : [(null, old.NodePort)],
        ];
        return from removed in old.Endpoints.Select(e => (e.Address, e.Port)).Except((@new?.Endpoints ?? []).Select(e => (e.Address, e.Port)))
               from destination in destinations
               select new CtFlush
               {
                   Zone = ServiceLayout.ServiceZone, Protocol = PortRange.Udp,
                   Original = new CtTuple { Destination = destination.Address?.ToIPAddress(), DestinationPort = destination.Port },
                   Reply = new CtTuple { Source = removed.Address.ToIPAddress(), SourcePort = removed.Port },
               };
    }
}
