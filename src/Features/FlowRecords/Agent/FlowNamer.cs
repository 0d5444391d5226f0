using Fabric.Messages;
using Fabric.Policy;
using Fabric.Policy.Agent;

namespace Fabric.FlowRecords.Agent;

/// <summary>Adds the names that the node's state lacks: of other nodes' pods, and of Services without a frontend. Lives on the event loop.</summary>
/// <param name="services">Null without Kubernetes.</param>
internal sealed class FlowNamer(RemotePodNames pods, ServiceNames? services = null)
{
    public async Task<TrafficRecord[]> ResolveNamesAsync(NodeName node, IReadOnlyCollection<TrafficRecord> records, CancellationToken cancellationToken)
    {
        await pods.FetchAsync(from record in records
                              from end in new[] { record.Flow.Source, record.Flow.Target }
                              where end.IsUnnamed && end.Node != node
                              select (record.Flow.Network, end, record.Last), cancellationToken);
        return [.. records.Select(record => record with { Flow = WithNames(record.Flow, record) })];
    }

    private TrafficFlow WithNames(TrafficFlow flow, TrafficRecord record) => flow with
    {
        Source = WithNames(flow.Source, record),
        Target = WithNames(flow.Target, record).WithDomainsOf(flow.Target),
        Service = flow.Service is { Name: null, Address: { } address } service ? service with { Name = services?.Find(address, service.Port) } : flow.Service,
    };

    private TrafficEnd WithNames(TrafficEnd end, TrafficRecord record) =>
        (end.IsUnnamed ? pods.Find(record.Flow.Network, end.Address, record.First, record.Last) : null) ?? end;
}
