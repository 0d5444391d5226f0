using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>Says where a node was behind. Its rules were then older than the cluster's objects, so a failure may have had no cause in those.</summary>
/// <remarks>A route is one client's connections to the destination.</remarks>
internal static class Lags
{
    /// <summary>For how long one of a route's nodes had lagged at a moment. A change that took effect then may be that old.</summary>
    public static TimeSpan At(IReadOnlyDictionary<NodeName, NodeEvidence> evidence, ClientRoute route, DateTimeOffset moment) =>
        route.Nodes.SelectMany(node => evidence.GetValueOrDefault(node)?.Lags ?? [])
            .Where(lag => lag.Period.Contains(moment, Attempt.Tolerance)).Select(lag => moment - lag.From).Append(TimeSpan.Zero).Max();

    /// <summary>A sentence for each lag that may have begun or prolonged a failure. One in its middle has done neither.</summary>
    public static IEnumerable<string> Describe(Facts facts, ClientRoute route, Finding finding) =>
        from node in DependsOnRules(finding) ? route.Nodes : []
        from lag in facts.Of(node).Lags
        where lag.Period.Contains(finding.Period.From, Attempt.Tolerance)
            || (finding.Period.IsOpen ? lag.To is null : lag.Period.Contains(finding.Period.To, Attempt.Tolerance))
        select Describe(node, lag);

    private static bool DependsOnRules(Finding finding) =>
        finding.Cause is Cause.Policy or Cause.Dropped or Cause.Proxy or Cause.NoPod or Cause.NoAnswer or Cause.Unreachable or Cause.Refused;

    private static string Describe(NodeName node, LagRecord lag) => lag.To is { } to
        ? $"Node {node} lagged from {DiagnosisText.Time(lag.From)} to {DiagnosisText.Time(to)}, so changes of {DiagnosisText.List(lag.Kinds)} took effect late."
        : $"Node {node} has lagged since {DiagnosisText.Time(lag.From)}, so a change of {DiagnosisText.List(lag.Kinds)} that fixes this may already exist.";
}
