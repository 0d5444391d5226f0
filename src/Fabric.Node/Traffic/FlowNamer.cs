using Fabric.Messages;
using Fabric.Node.Connections;

namespace Fabric.Node.Traffic;

/// <summary>Adds the names that must be requested: those of other nodes' pods, and of kube-proxy's Services. Lives on the event loop.</summary>
/// <param name="services">Null without Kubernetes.</param>
internal sealed class FlowNamer(RemotePodNames pods, ServiceNames? services = null)
{
    public async Task<TrafficRecord[]> NameAsync(NodeName node, IReadOnlyCollection<TrafficRecord> records, CancellationToken cancellationToken)
    {
        await pods.FetchAsync(from record in records
                              from end in new[] { record.Flow.Source, record.Flow.Target }
                              where end.IsUnnamed && end.Node != node
                              select (record.Flow.Network, end), cancellationToken);
        if (services is not null && records.Any(r => r.Flow.Service is { Name: null }) && !cancellationToken.IsCancellationRequested)
            await services.PrepareAsync(cancellationToken);
        return [.. records.Select(record => record with { Flow = Name(record.Flow) })];
    }

    private TrafficFlow Name(TrafficFlow flow) => flow with
    {
        Source = Name(flow.Network, flow.Source),
        Target = Name(flow.Network, flow.Target),
        Service = flow.Service is { Name: null, Address: { } address } service ? service with { Name = services?.Find(address, service.Port) } : flow.Service,
    };

    private TrafficEnd Name(NetworkName? network, TrafficEnd end) => (end.IsUnnamed ? pods.Find(network, end.Address) : null) ?? end;
}
