using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Node.Checks;

/// <summary>The connections whose verdicts a dry run compares: those that the node has recorded, and one along each path of each pod.</summary>
internal static class DryRunPackets
{
    /// <summary>Of recorded connections, the newest; and of Services.</summary>
    private const int MaxOfEachKind = 2000;

    private static readonly IpAddress[] s_external = [IpAddress.Parse("198.51.100.1"), IpAddress.Parse("2001:db8::1")];

    public static IEnumerable<PacketQuestion> Of(NodeState state, string stateDir)
    {
        IpAddress[] pods = [.. state.Ports.Values.Where(p => p.IsWanted).SelectMany(p => p.Addresses).Select(a => a.Address)];
        return (state.Agent is { } agent ? Recorded(stateDir, agent.Node) : [])
            .Concat(pods.GroupBy(a => a.IsV6).SelectMany(family => OfFamily(state, [.. family]))).Distinct();
    }

    private static IEnumerable<PacketQuestion> OfFamily(NodeState state, IpAddress[] pods)
    {
        var isV6 = pods[0].IsV6;
        IpAddress[] remote = [.. state.Tunnels.Values.SelectMany(t => t.PodCidrs).Where(c => c.IsV6 == isV6 && c.Size > 3).Select(c => c.At(3))];
        IpAddress[] host = [.. (state.Bridge.Configured?.PodCidrs ?? []).Where(c => c.IsV6 == isV6).Select(c => c.At(2))];
        foreach (var (i, pod) in pods.Index())
        {
            IpAddress[] others = [pods[(i + 1) % pods.Length], s_external[isV6 ? 1 : 0], .. host, .. remote.Skip(i % Math.Max(1, remote.Length)).Take(1)];
            foreach (var other in others.Where(other => other != pod))
            {
                yield return Packet(pod, other, PacketProtocol.Tcp, 80);
                yield return Packet(other, pod, PacketProtocol.Tcp, 80);
            }
        }
        foreach (var peer in remote)
            yield return Packet(pods[0], peer, PacketProtocol.Icmp, null);
        var services = state.Services.Frontends.SelectMany(f => f.Addresses.Where(a => a.Address.IsV6 == isV6).Take(1)
            .Select(a => Packet(pods[0], a.Address, (PacketProtocol)f.Protocol, f.Port)));
        foreach (var packet in services.Take(MaxOfEachKind))
            yield return packet;
    }

    private static IEnumerable<PacketQuestion> Recorded(string stateDir, NodeName node)
    {
        try
        {
            var recorded = RecordedConnections.Read(
                Path.Combine(stateDir, TrafficFile.Name), node, DateTimeOffset.UtcNow, _ => false, null, MaxOfEachKind, CancellationToken.None);
            return recorded.Connections.Where(c => c is { Network: null, Port: > 0 } && Enum.IsDefined((PacketProtocol)c.Protocol))
                .Select(c => Packet(c.Source, c.Target, (PacketProtocol)c.Protocol, c.Port));
        }
        catch (JournalException)
        {
            // Flow records may be off.
            return [];
        }
    }

    private static PacketQuestion Packet(IpAddress source, IpAddress target, PacketProtocol protocol, ushort? port) =>
        new(new PacketEnd(null, source), new PacketEnd(null, target), protocol, port, IsEstablished: false);
}
