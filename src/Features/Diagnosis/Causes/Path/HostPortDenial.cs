using Fabric.Messages;
using Fabric.Policy;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>A node forwards the connections to a pod with a host port, whose policies deny them.</summary>
/// <remarks>
/// The journals of an earlier release have no host ports, so <see cref="HostPortRoutes"/> can't follow them. The denials are matched by time.
/// </remarks>
internal sealed class HostPortDenial() : Hypothesis(Symptom.Unanswered)
{
    public override async Task<Verdict?> TestAsync(Case c)
    {
        if (c is not { Leg: { Port: > 0 } leg, LastAttempt: { } last, Route.Frontends.IsEmpty: true } || NodeOf(c, last.Flow.Target) is not { } node)
            return null;
        var address = $"{leg.Address} is an address of {node}";
        if ((await FindDenialAsync(c, node))?.Flow is not { } flow)
            return new Observation($"{address}.");
        var fact = $"{address}, which denied attempts from {flow.Source} to {flow.Target} ({flow.PortName}) at the same times.";
        return c.Explain((flow.Target.Address, flow.Port), $"it is forwarded to a host port of {flow.Target}, and {flow.EffectiveDecision?.Reason}") with
        {
            Cause = Cause.Policy,
            Evidence = [fact],
            Remedy = new Remedy($"Policies see the client as {flow.Source.Address}. To see what changed and get a suggested rule, run:",
                $"kubectl fabric why {flow.Source.Address} {ShellQuote($"{flow.Target}")} --proto {EnumNames.Of(c.Route.Protocol)} --port {flow.Port}"),
        };
    }

    /// <summary>The flow record is checked first, because the member list has only underlay addresses.</summary>
    private static NodeName? NodeOf(Case c, TrafficEnd end) => end.Kind == TrafficEndKind.Node ? end.Node : c.Facts.NodeWith(end.Address);

    /// <summary>A denial on the node that began and ended with the client's failures.</summary>
    private static async Task<Attempt?> FindDenialAsync(Case c, NodeName node)
    {
        var (route, range) = (c.Route, c.Source.Range);
        var records = await c.Source.QueryAsync([node], EvidenceRoutes.Attempts, _ => range with { OnlyFailed = true });
        var directFlows = route.ClientAttempts.Where(a => a.Node != node).Select(a => (a.Flow.Source.Address, a.Flow.Target.Address, a.Flow.Port)).ToHashSet();
        // A denial can follow the last recorded failure: the client retransmits, and that attempt is still pending or has succeeded.
        var afterLastFailure = c.Failure.Period with { From = c.Span.To };
        return Attempt.Extract(records, range)
            .Where(a => a is { Outcome: null, Flow.Target.Pod: not null } && a.Flow.Target.Node == node && a.Protocol == route.Protocol
                && (a.Flow.Source.Address == route.Source || NodeOf(c, a.Flow.Source) is { } sender && sender == route.Client.Node))
            // Packets that were already addressed to the pod when they left the client's node did not use the host port.
            .Where(a => !directFlows.Contains((a.Flow.Source.Address, a.Flow.Target.Address, a.Flow.Port)))
            .GroupBy(a => (a.Flow.Target.Address, a.Flow.Port)).SelectMany(Attempt.SplitAtGaps)
            .FirstOrDefault(denials => (denials[0].Time - c.Span.From).Duration() < Attempt.Tolerance
                && afterLastFailure.Contains(denials[^1].Time, 4 * Attempt.Tolerance))?[^1];
    }
}
