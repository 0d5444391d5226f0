using Fabric.Messages;

namespace Fabric.Diagnosis.Causes;

/// <summary>Another program's route on a node diverts the pods' packets.</summary>
internal sealed class RouteConflict() : Hypothesis(Symptom.Unanswered | Symptom.Rejected | Symptom.PathLost)
{
    protected override Verdict? Test(Case c) => c is not { Leg: { } leg, LastAttempt: { } last } || c.Failure.Cause == Cause.NodeDown ? null : (
        from node in HostsOf(c.Route, leg)
        from range in RangesAt(c.Facts.Of(node), last.Time)
        where range.Addresses.Contains(c.Route.Source) || range.Addresses.Contains(leg.Address)
        select c.Explain((node, range), $"on {node}, {range.Culprit} diverts the packets of the pods in {range.Addresses}") with
        {
            Cause = Cause.RouteConflict, Remedy = new Remedy($"On {node}, {range.Remedy}"),
        }).FirstOrDefault();

    /// <summary>The nodes whose routing tables the packets passed. Between two pods, they stay in Open vSwitch unless a proxy translates them.</summary>
    private static IEnumerable<NodeName> HostsOf(ClientRoute route, Leg leg)
    {
        NodeName?[] nodes =
        [
            route.Client.Pod is null || !route.Frontends.IsEmpty ? route.EntryNode : null,
            leg.Target.Pod is null || route.Client is { Pod: null, Node: null } ? leg.Target.Node : null,
        ];
        return leg.Exits.Select(exit => exit.Outcome.Node.Name).Concat(nodes.OfType<NodeName>()).Distinct();
    }

    private static IEnumerable<DivertedRange> RangesAt(NodeEvidence node, DateTimeOffset time)
    {
        // A conflict is recorded shortly after it began, and a lost attempt shortly after it was made.
        var records = node.RouteConflicts.Where(record => record.At - time <= Attempt.Tolerance).ToList();
        return records.Skip(records.FindLastIndex(record => time - record.At > Attempt.Tolerance)).SelectMany(record => record.Ranges);
    }
}
