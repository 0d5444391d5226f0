using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;

namespace Fabric.Datapath.Pipeline;

/// <summary>Makes the requests to Open vSwitch that keep an address's next holder from inheriting connections.</summary>
public static class ConnectionFlush
{
    // TCP, UDP, SCTP.
    private static readonly ImmutableArray<byte> PortedProtocols = [6, 17, 132];

    /// <summary>
    /// The requests that forget an address's connections in a zone: as client, and as server under whatever address the client
    /// asked for.
    /// </summary>
    /// <remarks>
    /// IPv6 requests always name a protocol. Without one, the userspace datapath of Open vSwitch 3.1.0 aborts, and ovs-vswitchd with it, when a flush
    /// with an address meets an ICMPv6 connection. ICMPv6 connections are left to time out. That takes at most 60 s at the defaults, which is no
    /// longer than an address rests.
    /// </remarks>
    public static ImmutableArray<CtFlush> For(ushort zone, IpAddress address)
    {
        ReadOnlySpan<byte> protocols = address.IsV6 ? PortedProtocols.AsSpan() : [0];
        var requests = ImmutableArray.CreateBuilder<CtFlush>();
        foreach (var protocol in protocols)
        {
            var any = new CtFlush { Zone = zone, Protocol = protocol };
            var of = address.ToNet();
            requests.Add(any with { Original = new CtTuple { Source = of } });
            requests.Add(any with { Reply = new CtTuple { Source = of } });
        }

        return requests.ToImmutable();
    }

    /// <summary>
    /// The requests that end a changed frontend's datagrams to endpoints that it has no more. A UDP client goes on as before until somebody tells it, while a
    /// TCP connection may still be served to its end.
    /// </summary>
    /// <param name="scope">For whom the bridge serves it.</param>
    public static IEnumerable<CtFlush> ForDatagrams(FrontendChange change, ServiceScope scope) => change.Old is not { Protocol: PolicyPort.Udp } old ? [] :
        (from address in old.Addresses
        let policy = ServiceGroups.PolicyOf(old, address.Kind)
        from gone in old.EndpointsBy(policy).Select(e => (e.Address, e.Port)).Except((change.New?.EndpointsBy(policy) ?? []).Select(e => (e.Address, e.Port)))
        select new CtFlush
        {
            Zone = ConntrackLayout.ServiceZone, Protocol = PolicyPort.Udp,
            Original = new CtTuple { Destination = address.Address.ToNet(), DestinationPort = old.Port },
            Reply = new CtTuple { Source = gone.Address.ToNet(), SourcePort = gone.Port },
        }).Concat(scope == ServiceScope.All && FrontendGroups.IsExternal(old) ? ForPortals(old, change.New) : []);

    /// <summary>The same for those who asked a port of the node or, by the host, another address than the ClusterIP.</summary>
    private static IEnumerable<CtFlush> ForPortals(ServiceFrontend old, ServiceFrontend? @new)
    {
        (IpAddress? Address, ushort Port)[] asked =
        [
            .. new[] { false, true }.Select(isRestricted => ServicePortal.Of(old, isRestricted)).Select(p => ((IpAddress?)p.Address, p.Port)),
            .. old.NodePort == 0 ? Array.Empty<(IpAddress?, ushort)>() : [(null, old.NodePort)],
        ];
        return from gone in old.Endpoints.Select(e => (e.Address, e.Port)).Except((@new?.Endpoints ?? []).Select(e => (e.Address, e.Port)))
               from at in asked
               select new CtFlush
               {
                   Zone = ConntrackLayout.ServiceZone, Protocol = PolicyPort.Udp,
                   Original = new CtTuple { Destination = at.Address?.ToNet(), DestinationPort = at.Port },
                   Reply = new CtTuple { Source = gone.Address.ToNet(), SourcePort = gone.Port },
               };
    }
}
