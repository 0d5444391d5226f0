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
        }).Concat(scope == ServiceScope.All && FrontendGroups.IsExternal(old) ? ForPortals(old, change.New) : []);

    /// <summary>The same for connections to a node port or, through the host, to a portal (the DNAT target for addresses other than the ClusterIP).</summary>
    private static IEnumerable<CtFlush> ForPortals(ServiceFrontend old, ServiceFrontend? @new)
    {
        (IpAddress? Address, ushort Port)[] destinations =
        [
            .. new[] { false, true }.Select(isRestricted => old.Portal(isRestricted)).Select(p => ((IpAddress?)p.Address, p.Port)),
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
