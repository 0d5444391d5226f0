using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Pipeline;

/// <summary>Builds the conntrack flush requests that keep an address's next owner from inheriting connections.</summary>
public static class ConnectionFlush
{
    // TCP, UDP, SCTP.
    private static readonly ImmutableArray<byte> TransportProtocols = [6, 17, 132];

    /// <summary>The requests that delete an address's connections in a zone, both as client and as server, including those after DNAT.</summary>
    /// <remarks>
    /// IPv6 requests always name a protocol. Without one, the userspace datapath of Open vSwitch 3.1.0 crashes ovs-vswitchd when a flush by address
    /// encounters an ICMPv6 connection. ICMPv6 connections are left to time out. By default that takes at most 60 s, which the address quarantine
    /// covers.
    /// </remarks>
    public static ImmutableArray<CtFlush> For(ushort zone, IpAddress address)
    {
        ReadOnlySpan<byte> protocols = address.IsV6 ? TransportProtocols.AsSpan() : [0];
        var requests = ImmutableArray.CreateBuilder<CtFlush>();
        foreach (var protocol in protocols)
        {
            var any = new CtFlush { Zone = zone, Protocol = protocol };
            var source = address.ToIPAddress();
            requests.Add(any with { Original = new CtTuple { Source = source } });
            requests.Add(any with { Reply = new CtTuple { Source = source } });
        }

        return requests.ToImmutable();
    }
}
