using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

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
}
