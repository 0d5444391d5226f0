using Fabric.Actors;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.FlowRecords;

/// <summary>Supplies the newest recorded connections as test packets for a dry run.</summary>
internal sealed class RecordedPackets : IDryRunSource
{
    private const int MaxConnections = 2000;

    public IEnumerable<PacketQuery> PacketsOf(NodeState state, string stateDirectory) =>
        state.Agent is { } agent ? ReadPackets(stateDirectory, agent.Node) : [];

    private static IEnumerable<PacketQuery> ReadPackets(string stateDir, NodeName node)
    {
        try
        {
            var recorded = RecordedConnections.Read(
                Path.Combine(stateDir, TrafficFile.Name), node, DateTimeOffset.UtcNow, _ => false, null, null, MaxConnections, CancellationToken.None);
            return recorded.Connections.Where(c => c is { Network: null, Port: > 0 } && Enum.IsDefined((PacketProtocol)c.Protocol))
                .Select(c => PacketQuery.Between(c.Source, c.Target, (PacketProtocol)c.Protocol, c.Port));
        }
        catch (JournalException)
        {
            // Flow records may be off.
            return [];
        }
    }
}
