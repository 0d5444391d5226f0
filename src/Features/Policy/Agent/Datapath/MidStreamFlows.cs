using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Policy.Agent;

/// <summary>
/// The flows for packets in the middle of a TCP connection that the tracker does not know: it was emptied, or restarted with ovs-vswitchd. Such a packet
/// begins the connection anew. If the server's did, it would count as the client, for whom other rules hold.
/// </summary>
/// <remarks>
/// A packet does not say whose it is, and a server may have any port. But a client never has a port at which a program waits for connections.
/// </remarks>
internal static class MidStreamFlows
{
    /// <summary>Leads these packets here, while policies select any pod.</summary>
    internal static IEnumerable<PolicyPart> OfAll() => new[] { false, true }.Select(v6 => new PolicyPart(PolicyOwner.Node,
        Key(PipelineTable.ConntrackState, FlowPriority.ConntrackState.MidStream,
            Family(v6).NwProto(PortRange.Tcp).CtState(CtStates.New | CtStates.Trk).TcpFlags(0, TcpFlag.Syn)),
        0, [Goto(PipelineTable.MidStream)]));

    /// <summary>The flows of an address of a pod.</summary>
    /// <param name="judged">The directions in which policies may drop a connection of the pod.</param>
    /// <param name="zone">That of the pod's network, in which nobody else has the address.</param>
    /// <param name="servers">Null: not known yet, so what comes waits.</param>
    internal static IEnumerable<PolicyPart> OfPod(IReadOnlyCollection<PolicyDirection> judged, ushort zone, IpAddress address, PodServers? servers)
    {
        var owner = PolicyOwner.Of(new Cidr(address, address.Width));
        var any = Match.Any.Reg(RegisterLayout.Zone, zone);
        var (from, to) = (any.From(address).NwProto(PortRange.Tcp), any.To(address).NwProto(PortRange.Tcp));
        // Who may connect to the pod counts for nothing if the pod's own packets can begin the connection.
        if (judged.Contains(PolicyDirection.Ingress))
        {
            foreach (var match in servers switch
            {
                null => [from],
                { Ports: { } ports } => ports.Select(port => from.TpSrc(port)),
                _ => [from.TpDst(FirstClient, FirstClient)],
            })
                yield return Part(FlowPriority.MidStream.FromServer, match, ActionList.Drop);
        }
        if (!judged.Contains(PolicyDirection.Egress))
            yield break;
        foreach (var port in servers?.Ports ?? [])
            yield return Part(FlowPriority.MidStream.ToServer, to.TpDst(port), [Goto(AfterConntrackState)]);
        yield return Part(FlowPriority.MidStream.ToClient, servers is { Ports: null } ? to.TpDst(FirstClient, FirstClient) : to, ActionList.Drop);

        PolicyPart Part(ushort priority, Match match, ActionList actions) => new(owner, Key(PipelineTable.MidStream, priority, match), 0, actions);
    }

    // Without a look at the pod: ports from here on are mostly those of clients.
    private const ushort FirstClient = 0x8000;

    private static FlowKey Key(PipelineTable table, ushort priority, Match match) => new((byte)table, priority, match);
}

/// <summary>What is known of a pod's TCP servers.</summary>
/// <param name="Ports">Those at which programs wait for connections; null: nobody can look into the pod.</param>
public sealed record PodServers(ImmutableSortedSet<ushort>? Ports)
{
    public bool Equals(PodServers? other) =>
        other is not null && (Ports is { } ports ? other.Ports is { } others && ports.SetEquals(others) : other.Ports is null);

    public override int GetHashCode() => Ports?.Count ?? -1;
}
