using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.Ui.Traffic;

/// <summary>A workload, a Service, a namespace, a node or the outside, as a box of the traffic map.</summary>
/// <param name="Filter">Matches the flow records of this vertex.</param>
public sealed record TrafficVertex(string Name, string Kind, TrafficFilter Filter)
{
    public const string Service = "Service", Namespace = "namespace";
}

/// <summary>All traffic from one client to one server, whatever its ports, Services and verdicts.</summary>
/// <param name="Label">A symbol, a space and a few words; empty for a line without a label.</param>
/// <param name="Details">The text that appears on hover.</param>
/// <param name="Filter">Matches all flow records of this edge, and possibly others.</param>
public sealed record TrafficEdge(TrafficVertex From, TrafficVertex To, EdgeHealth Health, string Label, string Details, TrafficFilter Filter)
{
    public TrafficCounts Counts { get; init; }

    /// <summary>The record that decided the health; null if the edge is healthy.</summary>
    public TrafficRecord? Evidence { get; init; }
}

/// <summary>The traffic between workloads. If these are too many for one picture, it is the traffic between namespaces.</summary>
/// <remarks>A Service has a box only for attempts that found no endpoint, and only if it is not known to belong to one workload.</remarks>
/// <param name="Edges">The least healthy first, then the busiest.</param>
/// <param name="OmittedEdges">The number of smaller edges that are not drawn.</param>
public sealed record TrafficGraph(ImmutableArray<TrafficEdge> Edges, int OmittedEdges, bool IsByNamespace)
{
    private const int MaxVertices = 36, MaxEdges = 250, MaxPorts = 8;

    /// <summary>External addresses get their own boxes only if there are at most this many.</summary>
    private const int MaxExternal = 3;

    /// <summary>The number of domain names that get their own boxes. Those with the most connections are chosen.</summary>
    private const int MaxDomains = 12;

    private static readonly TrafficVertex s_failedLookups = new("failed lookups", "DNS", new TrafficFilter { OnlyFailed = true, Port = 53 });

    /// <param name="isCollapsed">Whether to group by namespace. If null, it does so only for many workloads in several namespaces.</param>
    public static TrafficGraph Of(ImmutableArray<TrafficRecord> records, bool? isCollapsed)
    {
        // Omit a node's direct connections to its own pods. They are mostly kubelet probes, and would link the nodes' box to every workload.
        var shown = records.Where(r => r.Flow is not { Source.Kind: TrafficEndKind.Node, Service: null } || r.Flow.Source.Node != r.Flow.Target.Node).ToArray();
        var hasFewExternal = shown.SelectMany(r => new[] { r.Flow.Source, r.Flow.Target }).Where(e => e is { Kind: TrafficEndKind.External, Domain: null })
            .DistinctBy(e => e.Address).Count() <= MaxExternal;
        var domains = shown.Where(r => r.Flow.Target is { Kind: TrafficEndKind.External, Domain: not null }).GroupBy(r => r.Flow.Target.Domain!)
            .OrderByDescending(byDomain => byDomain.Sum(r => r.Counts.Connections)).ThenBy(byDomain => byDomain.Key, StringComparer.Ordinal).Take(MaxDomains)
            .Select(byDomain => byDomain.Key).ToHashSet();
        var ports = PortsOf(shown, end => WorkloadVertex(end, end.Domain is { } domain ? domains.Contains(domain) : hasFewExternal));
        var isByNamespace = isCollapsed ?? ports.SelectMany(port => new[] { port.From, port.To }).Distinct().Count() > MaxVertices
            && shown.SelectMany(r => new[] { r.Flow.Source.Namespace, r.Flow.Target.Namespace }).OfType<string>().Distinct().Count() > 1;
        var pairs = ports.GroupBy(port => isByNamespace ? NamespacesOf(port.Records[0].Flow) : (port.From, port.To))
            .Select(pair => (pair.Key.From, pair.Key.To, Ports: pair.OrderByDescending(port => port.Health).ToArray(), Counts: Sum(pair)))
            .OrderByDescending(pair => (pair.Ports[0].Health, pair.Counts.TotalBytes, pair.Counts.Connections))
            .ThenBy(pair => pair.From.Name, StringComparer.Ordinal).ThenBy(pair => pair.To.Name, StringComparer.Ordinal).ToArray();
        var edges = pairs.Take(MaxEdges).Select(pair => EdgeOf(pair.From, pair.To, pair.Ports, pair.Counts));
        return new TrafficGraph([.. edges], Math.Max(0, pairs.Length - MaxEdges), isByNamespace);
    }

    private static PortTraffic[] PortsOf(TrafficRecord[] records, Func<TrafficEnd, TrafficVertex> vertexOf)
    {
        var now = records.Select(record => record.Last).DefaultIfEmpty().Max();
        var workloadsOfService = records.Select(record => record.Flow).Where(flow => flow is { Service.Name: not null, HasEndpoint: true, Lookup: null })
            .Select(flow => (Service: flow.Service!.Name, Workload: vertexOf(flow.Target))).Distinct().ToLookup(p => p.Service, p => p.Workload);
        return
        [
            .. from record in records
               group record by (From: vertexOf(record.Flow.Source), To: ServerOf(record.Flow), Port: RequestedPort(record.Flow)) into port
               let portRecords = port.ToArray()
               let health = Health.Of(portRecords, now)
               select new PortTraffic(port.Key.From, port.Key.To, port.Key.Port, portRecords, health.Health, health.Evidence),
        ];

        TrafficVertex ServerOf(TrafficFlow flow) => flow switch
        {
            { Lookup: not null } => s_failedLookups,
            { HasEndpoint: false, Service.Name: { } name } => workloadsOfService[name].ToArray() is [var only] ? only
                : new TrafficVertex(name, TrafficVertex.Service, new TrafficFilter { Service = name }),
            { HasEndpoint: false } => new TrafficVertex($"{flow.RequestedAddress}", TrafficVertex.Service, AddressFilter(flow.RequestedAddress)),
            _ => vertexOf(flow.Target),
        };
    }

    private static string RequestedPort(TrafficFlow flow) => flow.Service is { Port: > 0 } service ? $"{flow.ProtocolName}/{service.Port}" : flow.PortName;

    private static TrafficCounts Sum(IEnumerable<PortTraffic> ports) =>
        ports.SelectMany(port => port.Records).Aggregate(default(TrafficCounts), (sum, record) => sum.PlusConcurrent(record.Counts));

    /// <param name="ports">The least healthy first.</param>
    private static TrafficEdge EdgeOf(TrafficVertex from, TrafficVertex to, PortTraffic[] ports, TrafficCounts counts)
    {
        var (worst, records) = (ports[0], ports.SelectMany(port => port.Records).ToArray());
        var services = records.Select(record => record.Flow.Service?.Name).Distinct().ToArray();
        var denied = records.Where(record => record.Flow.Verdict == TrafficVerdict.Denied).Sum(record => Math.Max(1, record.Counts.Connections));
        var failed = records.Sum(record => record.Outcomes.Failed);
        string?[] details =
        [
            $"{from.Name} → {to.Name}: {string.Join(", ", ports.Select(port => port.Port).Distinct().Take(MaxPorts))}",
            services is [{ } service] ? $"through Service {service}" : null,
            $"connections: {TrafficFormat.Connections(counts)}{(denied > 0 ? $", {denied} denied" : "")}{(failed > 0 ? $", {failed} failed" : "")}",
            TrafficFormat.Bytes(counts) is { } bytes ? $"data: {bytes}" : null,
            worst.Evidence is { } evidence ? $"{Health.Label(worst.Health)}: {TrafficFormat.Reason(evidence)}" : null,
        ];
        // A filter names only one workload. The port tells this server from the client's others.
        var filter = FilterOf(from, to) with
        {
            Port = records.Select(record => record.Flow.Port).Distinct().ToArray() is [> 0 and var only] ? only : null,
            OnlyFailed = to.Filter.OnlyFailed,
        };
        return new TrafficEdge(from, to, worst.Health, Health.Label(worst.Health), string.Join('\n', details.OfType<string>()), filter)
        {
            Counts = counts, Evidence = worst.Evidence,
        };
    }

    public static TrafficFilter FilterOf(TrafficVertex from, TrafficVertex to) => from.Filter with
    {
        Namespace = to.Filter.Namespace ?? from.Filter.Namespace, Pod = from.Filter.Pod ?? to.Filter.Pod,
        Service = from.Filter.Service ?? to.Filter.Service, Address = from.Filter.Address ?? to.Filter.Address, Domain = to.Filter.Domain,
    };

    private static TrafficVertex WorkloadVertex(TrafficEnd end, bool showsExternalName) => end switch
    {
        { Workload: not null } => new(end.WorkloadName, "workload", new TrafficFilter { Pod = end.WorkloadName }),
        { Kind: TrafficEndKind.Pod } => new($"{end.Address}", "pod", AddressFilter(end.Address)),
        { Domain: { } domain } when showsExternalName => new(domain, "external", new TrafficFilter { Domain = domain }),
        { Kind: TrafficEndKind.External } when showsExternalName => new($"{end}", "external", AddressFilter(end.Address)),
        _ => NamespaceVertex(end),
    };

    private static (TrafficVertex From, TrafficVertex To) NamespacesOf(TrafficFlow flow) => (NamespaceVertex(flow.Source), flow switch
    {
        { Lookup: not null } => s_failedLookups,
        { HasEndpoint: false, Service.Name: { } service } => NamespaceVertex(flow.Target with { Namespace = service.Split('/')[0] }),
        _ => NamespaceVertex(flow.Target),
    });

    private static TrafficVertex NamespaceVertex(TrafficEnd end) => end switch
    {
        { Namespace: { } ns } => new(ns, TrafficVertex.Namespace, new TrafficFilter { Namespace = ns }),
        { Kind: TrafficEndKind.Node } => new("nodes", "host network", TrafficFilter.All),
        { Kind: TrafficEndKind.Pod } => new("other pods", "not named", TrafficFilter.All),
        _ => new("outside", "external", TrafficFilter.All),
    };

    private static TrafficFilter AddressFilter(IpAddress address) => new() { Address = new Cidr(address, address.Width) };

    /// <summary>The traffic from one workload to one port of another.</summary>
    private sealed record PortTraffic(TrafficVertex From, TrafficVertex To, string Port, TrafficRecord[] Records, EdgeHealth Health, TrafficRecord? Evidence);
}
