using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Says where a node was behind. Its rules were then older than the cluster's objects, so a failure may have had no cause in those.</summary>
/// <remarks>A route is one client's connections to the destination.</remarks>
internal sealed class LagFindings(IReadOnlyDictionary<NodeName, NodeEvidence> evidence)
{
    /// <summary>A warning for each node that lags at the end of the time range.</summary>
    public IEnumerable<EvidenceGap> Gaps =>
        from node in evidence
        from lag in node.Value.Lags
        where lag.To is null
        select new EvidenceGap($"Node {node.Key}: {DescribeOngoing(lag)}.", Period.Always);

    /// <summary>Follows "Node NAME: ".</summary>
    public static string DescribeOngoing(LagRecord lag) =>
        $"it lags. Changes of {DiagnosisText.List(lag.Kinds)} since {Rfc3339TimeConverter.Text(lag.From)} are not in effect yet";

    /// <summary>For how long one of a route's nodes had lagged at a moment. A change that took effect then may be that old.</summary>
    public TimeSpan LagAt(ClientRoute route, DateTimeOffset moment) => route.Nodes.SelectMany(node => evidence.GetValueOrDefault(node)?.Lags ?? [])
        .Where(lag => lag.Period.Contains(moment, Attempt.Tolerance)).Select(lag => moment - lag.From).Append(TimeSpan.Zero).Max();

    public void AddTo(ClientRoute route)
    {
        var lags = route.Nodes.Distinct().SelectMany(node => evidence.GetValueOrDefault(node)?.Lags ?? [], (node, lag) => (Node: node, Lag: lag)).ToList();
        for (var i = 0; i < route.Findings.Count; i++)
        {
            var finding = route.Findings[i];
            if (!DependsOnRules(finding))
                continue;
            // A lag in the middle of a failure has neither caused it nor made it last longer.
            var relevant = lags.Where(p => p.Lag.Period.Contains(finding.Period.From, Attempt.Tolerance) || finding.Period.IsOpen && p.Lag.To is null
                || !finding.Period.IsOpen && p.Lag.Period.Contains(finding.Period.To, Attempt.Tolerance));
            route.Findings[i] = finding with { Evidence = [.. finding.Evidence, .. relevant.Select(p => Describe(p.Node, p.Lag))] };
        }
    }

    private static bool DependsOnRules(Finding finding) =>
        finding.Cause is Cause.Policy or Cause.Dropped or Cause.Proxy or Cause.NoPod or Cause.NoAnswer or Cause.Unreachable or Cause.Refused;

    private static string Describe(NodeName node, LagRecord lag) => lag.To is { } to
        ? $"Node {node} lagged from {DiagnosisText.Time(lag.From)} to {DiagnosisText.Time(to)}, so changes of {DiagnosisText.List(lag.Kinds)} took effect late."
        : $"Node {node} has lagged since {DiagnosisText.Time(lag.From)}, so a change of {DiagnosisText.List(lag.Kinds)} that fixes this may already exist.";
}
