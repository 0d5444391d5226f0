using Fabric.Datapath.Pipeline;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services.Agent;

/// <summary>Which connections in the bridge a change of a Service makes stale.</summary>
internal static class ServiceConnections
{
    /// <summary>
    /// The requests that end a changed frontend's datagrams to endpoints that it has no more. A UDP client goes on as before until it gets an error, while a
    /// TCP connection may still be served to its end.
    /// </summary>
    /// <param name="scope">For whom the bridge serves it.</param>
    public static IEnumerable<CtFlush> StaleAfter(FrontendChange change, ServiceScope scope) => change.Old is not { Protocol: PortRange.Udp } old ? [] :
        (from address in old.Addresses
        let policy = ServiceGroups.PolicyOf(old, address.Kind)
        from gone in old.EndpointsBy(policy).Select(e => (e.Address, e.Port)).Except((change.New?.EndpointsBy(policy) ?? []).Select(e => (e.Address, e.Port)))
        select new CtFlush
        {
            Zone = ConntrackLayout.ServiceZone, Protocol = PortRange.Udp,
            Original = new CtTuple { Destination = address.Address.ToNet(), DestinationPort = old.Port },
            Reply = new CtTuple { Source = gone.Address.ToNet(), SourcePort = gone.Port },
        }).Concat(scope == ServiceScope.All && FrontendGroups.IsExternal(old) ? ForPortals(old, change.New) : []);

    /// <summary>The same for those who asked a port of the node or, by the host, another address than the ClusterIP.</summary>
    private static IEnumerable<CtFlush> ForPortals(ServiceFrontend old, ServiceFrontend? @new)
    {
        (IpAddress? Address, ushort Port)[] asked =
        [
            .. new[] { false, true }.Select(isRestricted => old.Portal(isRestricted)).Select(p => ((IpAddress?)p.Address, p.Port)),
            .. old.NodePort == 0 ? Array.Empty<(IpAddress?, ushort)>() : [(null, old.NodePort)],
        ];
        return from gone in old.Endpoints.Select(e => (e.Address, e.Port)).Except((@new?.Endpoints ?? []).Select(e => (e.Address, e.Port)))
               from at in asked
               select new CtFlush
               {
                   Zone = ConntrackLayout.ServiceZone, Protocol = PortRange.Udp,
                   Original = new CtTuple { Destination = at.Address?.ToNet(), DestinationPort = at.Port },
                   Reply = new CtTuple { Source = gone.Address.ToNet(), SourcePort = gone.Port },
               };
    }
}
