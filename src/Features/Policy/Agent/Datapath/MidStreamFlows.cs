using System.Collections.Immutable;
using Fabric.Datapath.Pipeline;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using static Fabric.Datapath.Pipeline.PipelineSteps;

namespace Fabric.Policy.Agent;

/// <summary>
/// The flows for mid-stream packets of a TCP connection that conntrack does not know, because it was flushed or restarted with ovs-vswitchd. Such a packet
/// recreates the conntrack entry. If the server sent it, the server would count as the client, and different rules would apply.
/// </summary>
/// <remarks>A packet does not show which side sent it, and a server may use any port. But a client never uses a listening port.</remarks>
internal static class MidStreamFlows
{
    /// <summary>Sends these packets to the mid-stream table while policies select any pod.</summary>
    internal static IEnumerable<PolicyFlowPart> ForNode() => new[] { false, true }.Select(v6 => new PolicyFlowPart(PolicyOwner.Node,
        Key(PipelineTable.ConntrackState, PolicyPriority.ConntrackState.MidStream,
            Family(v6).NwProto(PortRange.Tcp).CtState(CtStates.New | CtStates.Trk).TcpFlags(0, TcpFlag.Syn)),
        0, [Goto(PipelineTable.MidStream)]));

    /// <summary>The flows for one pod address.</summary>
    /// <param name="filtered">The directions in which policies may drop a connection of the pod.</param>
    /// <param name="zone">The conntrack zone of the pod's network, in which the address is unique.</param>
    /// <param name="listening">Null if not known yet, which stalls the pod's mid-stream packets.</param>
    internal static IEnumerable<PolicyFlowPart> ForPod(
        IReadOnlyCollection<PolicyDirection> filtered, ushort zone, IpAddress address, PodListeningPorts? listening)
    {
        var owner = PolicyOwner.Of(new Cidr(address, address.Width));
        var any = Match.Any.Reg(RegisterLayout.Zone, zone);
        var (from, to) = (any.From(address).NwProto(PortRange.Tcp), any.To(address).NwProto(PortRange.Tcp));
        // Ingress rules would be bypassed if the pod's own packets could recreate the connection.
        if (filtered.Contains(PolicyDirection.Ingress))
        {
            foreach (var match in listening switch
            {
                null => [from],
                { Ports: { } ports } => ports.Select(port => from.TpSrc(port)),
                _ => [from.TpDst(FirstClientPort, FirstClientPort)],
            })
                yield return Part(PolicyPriority.MidStream.FromServer, match, ActionList.Drop);
        }
        if (!filtered.Contains(PolicyDirection.Egress))
            yield break;
        foreach (var port in listening?.Ports ?? [])
            yield return Part(PolicyPriority.MidStream.ToServer, to.TpDst(port), [Goto(AfterConntrackState)]);
        yield return Part(PolicyPriority.MidStream.ToClient, listening is { Ports: null } ? to.TpDst(FirstClientPort, FirstClientPort) : to, ActionList.Drop);

        PolicyFlowPart Part(ushort priority, Match match, ActionList actions) => new(owner, Key(PipelineTable.MidStream, priority, match), 0, actions);
    }

    // The fallback if the pod's listening ports can't be read: ports from this number up are mostly client ports.
    private const ushort FirstClientPort = 0x8000;

    private static FlowKey Key(PipelineTable table, ushort priority, Match match) => new((byte)table, priority, match);
}

/// <summary>The result of scanning a pod for listening TCP ports.</summary>
/// <param name="Ports">The listening ports; null if the pod can't be scanned.</param>
public sealed record PodListeningPorts(ImmutableSortedSet<ushort>? Ports)
{
    public bool Equals(PodListeningPorts? other) =>
        other is not null && (Ports is { } ports ? other.Ports is { } others && ports.SetEquals(others) : other.Ports is null);

    public override int GetHashCode() => Ports?.Count ?? -1;
}
