using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Diagnosis;

/// <summary>The successful connections of the workloads that had failures, and the pods at both ends. It shows what worked before.</summary>
internal sealed class ClientHistory
{
    /// <summary>With more namespaces, all pods are read, to keep the request short.</summary>
    private const int MaxNamespaces = 20;

    private readonly ILookup<IpAddress, ConnectionEnd> _pods;
    private readonly ILookup<string, Attempt> _byClient;
    private readonly ILookup<Destination, Attempt> _byDestination;

    public ClientHistory(IEnumerable<ConnectionEnd> pods, IReadOnlyCollection<Attempt> successes)
    {
        _pods = pods.SelectMany(pod => pod.Addresses, (pod, address) => (pod, address)).ToLookup(p => p.address, p => p.pod);
        _byClient = successes.ToLookup(success => Destination.WorkloadOf(success.Flow.Source));
        _byDestination = successes.GroupBy(success => success.Flow).SelectMany(flow => Destination.AllOf(flow.Key), (flow, key) => (flow, key))
            .SelectMany(p => p.flow, (p, success) => (p.key, success)).ToLookup(p => p.key, p => p.success);
    }

    /// <summary>Reads the records of all pods of the failing workloads, because the pod that worked may have been replaced.</summary>
    public static async Task<ClientHistory> ReadAsync(EvidenceSource source, List<Attempt> failures)
    {
        if (failures.Count == 0)
            return new ClientHistory([], []);
        var flows = failures.Select(failure => (failure.Node, failure.Flow)).Distinct().ToList();
        var namespaces = flows.SelectMany(p => new[] { p.Flow.Source.Namespace, p.Flow.Target.Namespace }).OfType<string>().Distinct()
            .Order(StringComparer.Ordinal).ToImmutableArray();
        var pods = namespaces.IsEmpty ? [] : (await new NameResolver(source).ListPodsAsync(namespaces.Length > MaxNamespaces ? [] : namespaces)).ToList();
        var workloads = flows.Select(p => Destination.WorkloadOf(p.Flow.Source)).ToHashSet();
        var clients = pods.Where(pod => pod.Node is not null && workloads.Contains(Workloads.FromPodName($"{pod}")))
            .SelectMany(pod => pod.Addresses, (pod, address) => (Node: pod.Node!.Value, Address: address))
            .Concat(flows.Select(p => (p.Node, p.Flow.Source.Address))).ToLookup(p => p.Node, p => p.Address);
        var records = await source.QueryAsync(
            clients.Select(node => node.Key), EvidenceRoutes.Attempts, node => RoutePlanner.QueryFor(source.Range, clients[node]));
        // Nodes also send the minutes before the range, in which a short range has its last success.
        var range = source.Range with { Since = source.Range.Since - Attempt.MaxGap };
        return new ClientHistory(pods, [.. Attempt.Extract(records, range).Where(attempt => attempt.IsSuccess)]);
    }

    /// <summary>A workload's successes with any destination.</summary>
    public IEnumerable<Attempt> SuccessesOf(TrafficEnd client) => _byClient[Destination.WorkloadOf(client)];

    /// <summary>The successes of the same workload with the same destination, port and IP family, oldest first.</summary>
    public List<Attempt> SuccessesLike(IEnumerable<Attempt> attempts) =>
    [
        .. attempts.Select(attempt => attempt.Flow).Distinct().SelectMany(Destination.AllOf).Distinct().SelectMany(key => _byDestination[key])
            .Distinct().OrderBy(success => success.Time),
    ];

    /// <summary>When the client's workload last connected to the name that it failed to look up; null if it never did.</summary>
    public DateTimeOffset? LastUseOfName(TrafficFlow lookup) => SuccessesOf(lookup.Source)
        .Where(success => Destination.NamesOf(success.Flow).Intersect(Destination.NamesOf(lookup)).Any())
        .Max(success => (DateTimeOffset?)success.Time);

    /// <returns>Null if no known pod had the address then.</returns>
    public ConnectionEnd? PodAt(IpAddress address, DateTimeOffset time) => _pods[address].LastOrDefault(pod => pod.Period.Contains(time, Attempt.Tolerance));
}
