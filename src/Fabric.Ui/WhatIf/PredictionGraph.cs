using System.Collections.Immutable;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Ui.Traffic;
using Fabric.WhatIf;

namespace Fabric.Ui.WhatIf;

/// <summary>A prediction's findings as the boxes and lines of a traffic map. Two workloads have one line, for the most serious finding.</summary>
internal sealed class PredictionGraph
{
    private const int MaxEdges = 100;

    private const string ServicePrefix = $"{TrafficVertex.Service} ";

    /// <param name="findings">The most serious first.</param>
    public PredictionGraph(ImmutableArray<ChangeFinding> findings)
    {
        var pairs = findings.GroupBy(finding => (From: VertexOf(finding.From), To: VertexOf(finding.To))).ToArray();
        var edges = new List<TrafficEdge>();
        foreach (var pair in pairs.Take(MaxEdges))
        {
            var effect = pair.First().Effect;
            var health = effect switch
            {
                Effect.Break or Effect.Rollout => EdgeHealth.Denied,
                Effect.Opened => EdgeHealth.Healthy,
                _ => EdgeHealth.Audit,
            };
            var details = string.Join('\n', pair.Select(finding => $"{finding.Route()}: {finding.Reason}"));
            Add(pair.Key.From, pair.Key.To, health, $"{WhatIfText.MarkOf(effect)} {EnumNames.Of(effect)}", details);
        }
        var endpoints = pairs.Take(MaxEdges).SelectMany(pair => pair.SelectMany(finding => finding.Endpoints ?? []), (pair, name) => (pair.Key.To, name));
        foreach (var (service, name) in endpoints.Where(endpoint => endpoint.To.Kind == TrafficVertex.Service).Distinct())
            Add(service, VertexOf(name), EdgeHealth.Healthy, "", $"Service {service.Name} forwards to {name}");
        Graph = new TrafficGraph([.. edges], Math.Max(0, pairs.Length - MaxEdges), IsByNamespace: false);

        void Add(TrafficVertex from, TrafficVertex to, EdgeHealth health, string label, string details) =>
            edges.Add(new TrafficEdge(from, to, health, label, details, TrafficGraph.FilterOf(from, to)));
    }

    public TrafficGraph Graph { get; }

    public ImmutableArray<TrafficEdge> Edges => Graph.Edges;

    private static TrafficVertex VertexOf(string name)
    {
        if (name.StartsWith(ServicePrefix, StringComparison.Ordinal) && name[ServicePrefix.Length..] is var service)
            return new TrafficVertex(service, TrafficVertex.Service, new TrafficFilter { Service = service });
        var isWorkload = name.Contains('/', StringComparison.Ordinal) && !name.Contains(' ', StringComparison.Ordinal) && Cidr.ParseOrNull(name) is null;
        return isWorkload ? new TrafficVertex(name, "workload", new TrafficFilter { Pod = name }) : new TrafficVertex(name, "", TrafficFilter.All);
    }
}
