using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Explains lost attempts by another program's route that diverted their packets on a node.</summary>
/// <remarks>A route is also one client's connections to the destination.</remarks>
internal sealed class RouteConflictFindings(IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
{
    public void Refine(ClientRoute route)
    {
        for (var i = 0; i < route.Findings.Count; i++)
        {
            if (route.Findings[i] is not { Cause: Cause.NoAnswer or Cause.Unreachable or Cause.BrokenPath, Leg: { } leg, Failures: [.., var last] } finding)
                continue;
            var causes = from node in HostsOf(route, leg)
                         from range in RangesAt(node, last.Time)
                         where range.Addresses.Contains(route.Source) || range.Addresses.Contains(leg.Address)
                         select Explain(finding, node, range);
            route.Findings[i] = causes.FirstOrDefault() ?? finding;
        }
    }

    /// <summary>The nodes whose routing tables the packets passed. Between two pods, they stay in Open vSwitch unless a proxy translates them.</summary>
    private static IEnumerable<NodeName> HostsOf(ClientRoute route, Leg leg)
    {
        NodeName?[] nodes =
        [
            route.Client.Pod is null || !route.Frontends.IsEmpty ? route.EntryNode : null,
            leg.Target.Pod is null ? leg.Target.Node : null,
            route.Client is { Pod: null, Node: null } ? leg.Target.Node : null,
        ];
        return leg.Exits.Select(exit => exit.Outcome.Node.Name).Concat(nodes.OfType<NodeName>()).Distinct();
    }

    private IEnumerable<DivertedRange> RangesAt(NodeName node, DateTimeOffset time)
    {
        // A conflict is recorded shortly after it began, and a lost attempt shortly after it was made.
        var records = (evidence.GetValueOrDefault(node)?.RouteConflicts ?? []).Where(record => record.At - time <= Attempt.Tolerance).ToList();
        var inEffect = records.FindLastIndex(record => time - record.At > Attempt.Tolerance);
        return records.Skip(inEffect).SelectMany(record => record.Ranges);
    }

    private static Finding Explain(Finding finding, NodeName node, DivertedRange range) => finding with
    {
        Cause = Cause.RouteConflict,
        Reason = $"on {node}, {range.Culprit} diverts the packets of the pods in {range.Addresses}",
        IsUnexplained = false,
        LikelyCause = null,
        Remedy = new Remedy($"On {node}, {range.Remedy}"),
    };
}
