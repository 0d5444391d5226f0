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

/// <param name="Filter">Matches all flow records of this edge, and possibly others.</param>
public sealed record TrafficEdge(
    TrafficVertex From, TrafficVertex To, TrafficVerdict Verdict, TrafficCounts Counts, ImmutableArray<string> Ports, TrafficFilter Filter)
{
    /// <summary>The attempts that policies allowed, and that failed.</summary>
    public long Failed { get; init; }
}

/// <summary>The text at a line, and the details that appear on hover.</summary>
public sealed record EdgeText(string Label, string Details);

/// <summary>The traffic between workloads and Services. If these are too many for one picture, it is the traffic between namespaces.</summary>
/// <param name="OmittedEdges">The number of smaller edges that are not drawn.</param>
public sealed record TrafficGraph(ImmutableArray<TrafficEdge> Edges, int OmittedEdges, bool IsByNamespace)
{
    private const int MaxVertices = 36, MaxEdges = 250;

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
        var edges = EdgesOf(shown, end => WorkloadVertex(end, end.Domain is { } domain ? domains.Contains(domain) : hasFewExternal), hasServices: true);
        var isByNamespace = isCollapsed ?? edges.SelectMany(e => new[] { e.From, e.To }).Distinct().Count() > MaxVertices
            && shown.SelectMany(r => new[] { r.Flow.Source.Namespace, r.Flow.Target.Namespace }).OfType<string>().Distinct().Count() > 1;
        if (isByNamespace)
            edges = EdgesOf(shown, NamespaceVertex, hasServices: false);
        return new TrafficGraph([.. edges.Take(MaxEdges)], Math.Max(0, edges.Length - MaxEdges), isByNamespace);
    }

    private static TrafficEdge[] EdgesOf(TrafficRecord[] records, Func<TrafficEnd, TrafficVertex> vertexOf, bool hasServices) =>
    [
        .. from record in records
           from hop in Hops(record.Flow, vertexOf, hasServices)
           group (record.Counts, record.Outcomes.Failed, hop.Port) by (hop.From, hop.To, record.Flow.Verdict) into edgeRecords
           let counts = edgeRecords.Aggregate(default(TrafficCounts), (sum, r) => sum.PlusConcurrent(r.Counts))
           let failed = edgeRecords.Sum(r => r.Failed)
           orderby edgeRecords.Key.Verdict descending, failed descending,
               counts.TotalBytes descending, counts.Connections descending, edgeRecords.Key.From.Name, edgeRecords.Key.To.Name
           select new TrafficEdge(edgeRecords.Key.From, edgeRecords.Key.To, edgeRecords.Key.Verdict,
               counts, [.. edgeRecords.Select(r => r.Port).Distinct().Order(StringComparer.Ordinal)],
               FilterOf(edgeRecords.Key.From, edgeRecords.Key.To) with { Verdict = edgeRecords.Key.Verdict })
           { Failed = failed },
    ];

    private static (TrafficVertex From, TrafficVertex To, string Port)[] Hops(TrafficFlow flow, Func<TrafficEnd, TrafficVertex> vertexOf, bool hasServices)
    {
        var (source, target) = (vertexOf(flow.Source), flow.Lookup is null ? vertexOf(flow.Target) : s_failedLookups);
        // Draw a denial directly between the two workloads, even if the client used a Service.
        if (!hasServices || flow.Service is not { } service || flow.Verdict != TrafficVerdict.Allowed && flow.HasEndpoint)
            return [(source, target, flow.PortName)];
        var viaService = new TrafficVertex($"{service}", TrafficVertex.Service,
            service.Name is null ? AddressFilter(service.Address!.Value) : new TrafficFilter { Service = service.Name });
        var toService = (source, viaService, (flow with { Port = service.Port }).PortName);
        return flow.HasEndpoint ? [toService, (viaService, target, flow.PortName)] : [toService];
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

    private static TrafficVertex NamespaceVertex(TrafficEnd end) => end switch
    {
        { Namespace: { } ns } => new(ns, TrafficVertex.Namespace, new TrafficFilter { Namespace = ns }),
        { Kind: TrafficEndKind.Node } => new("nodes", "host network", TrafficFilter.All),
        { Kind: TrafficEndKind.Pod } => new("other pods", "not named", TrafficFilter.All),
        _ => new("outside", "external", TrafficFilter.All),
    };

    private static TrafficFilter AddressFilter(IpAddress address) => new() { Address = new Cidr(address, address.Width) };
}
