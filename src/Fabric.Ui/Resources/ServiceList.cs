using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Resources;

/// <summary>The Services at a point in time, with their endpoints and their traffic.</summary>
/// <param name="SourceNode">The node whose journal of Services was read; null if no node has one.</param>
internal sealed record ServiceList(NodeName? SourceNode, ImmutableArray<ServiceList.Row> Rows)
{
    internal sealed record Row(
        string Name, ImmutableArray<IpAddress> Addresses, ImmutableArray<string> Ports, ImmutableArray<TrafficEnd> Endpoints, TrafficCounts Counts);

    public static async Task<ServiceList> ReadAsync(
        ClusterIndex cluster, DateTimeOffset? at, ImmutableArray<TrafficRecord> records, CancellationToken cancellationToken)
    {
        var traffic = records.Where(r => r.Flow.Service is not null).ToLookup(r => $"{r.Flow.Service}");
        var nodes = await cluster.StatesAtAsync(at, cancellationToken);
        if (await NewestJournal.QueryAsync(nodes, at, results => results.ServicesAsync(cancellationToken), cancellationToken)
            is not { Scope: not ServiceScope.Off } services)
        {
            return new ServiceList(null,
            [
                .. traffic.OrderBy(service => service.Key, StringComparer.Ordinal).Select(service => new Row(service.Key,
                    [.. service.Select(r => r.Flow.Service!.Address).OfType<IpAddress>().Distinct().Order()],
                    [.. service.Select(r => (r.Flow with { Port = r.Flow.Service!.Port }).PortName).Distinct()],
                    [.. service.Select(r => r.Flow.Target).DistinctBy(end => $"{end}")], Sum(service))),
            ]);
        }
        var pods = nodes.SelectMany(n => n.State?.State.Ports.Values ?? []).Where(port => port.Request is { Pod: not null, Virtual: null })
            .SelectMany(port => port.Addresses.Select(a => (a.Address, port.Request!.Pod))).ToLookup(p => p.Address, p => p.Pod);
        return new ServiceList(services.Node,
        [
            .. services.Frontends.GroupBy(f => $"{f.Namespace}/{f.Name}")
                .OrderBy(service => service.Key, StringComparer.Ordinal).Select(service => new Row(service.Key,
                    [.. service.SelectMany(f => f.Addresses).Select(a => a.Address).Distinct()],
                    [.. service.Select(f => f.NodePort is { } nodePort ? $"{f.Port} (node port {nodePort})" : $"{f.Port}").Distinct()],
                    [.. service.SelectMany(f => f.Endpoints).Select(e => EndpointOf(e.Address)).DistinctBy(end => $"{end}")], Sum(traffic[service.Key]))),
        ]);

        TrafficEnd EndpointOf(IpAddress address) => pods[address].FirstOrDefault() is { } pod
            ? new TrafficEnd(address, TrafficEndKind.Pod) { Namespace = pod.Namespace, Pod = pod.Name } : new TrafficEnd(address, TrafficEndKind.External);
    }

    private static TrafficCounts Sum(IEnumerable<TrafficRecord> records) => records.Aggregate(default(TrafficCounts), (sum, r) => sum.PlusConcurrent(r.Counts));
}
