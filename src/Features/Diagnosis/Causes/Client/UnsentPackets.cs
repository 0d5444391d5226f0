using Fabric.FlowRecords;
using Fabric.History;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The client's own stack refuses to send. That leaves only a counter, which must coincide with the client's silence.</summary>
internal sealed class UnsentPackets() : Hypothesis(Symptom.NoFailure)
{
    protected override Verdict? Test(Case c)
    {
        var route = c.Route;
        var noRoute = route.Source.IsV6 ? NetworkErrorKind.NoRouteV6 : NetworkErrorKind.NoRouteV4;
        // The pod's present route, if it has been read, is better evidence.
        if (route.Client.Pod is { } pod && c.ClientView is null && FindRun(c, noRoute) is var (since, count))
        {
            var fact = $"Its kernel found no route {Count(count, "time")}. Such attempts send no packet.";
            return c.Explain(noRoute, $"its pod lacks an {route.Source.Family} route", fact).Since(since) with
            {
                Cause = Cause.InsidePod, Leg = null, Remedy = new Remedy($"In {pod}, look at the routes:", route.Source.IsV6 ? "ip -6 route" : "ip route"),
            };
        }
        if (route.Protocol != PacketProtocol.Udp || FindRun(c, NetworkErrorKind.SendsDiscarded) is not var (began, discarded))
            return null;
        return c.Explain(route.Protocol, "its own network stack discards its datagrams").Since(began)
            .Infer($"The kernel of {route.Client} discarded {Count(discarded, "outgoing packet")}, and none has left since.",
                "A firewall rule in its output chain drops or rejects them.") with
        {
            Cause = Cause.InsidePod, Leg = null, Remedy = new Remedy("Look at the rules of the client's network namespace:", "iptables-save; nft list ruleset"),
        };
    }

    /// <returns>When an error that is still being counted began, and its count; null unless the route has had no attempt since.</returns>
    private static (DateTimeOffset Since, long Count)? FindRun(Case c, NetworkErrorKind kind)
    {
        // Counters are read at intervals.
        var (route, margin) = (c.Route, Facts.CurrentTime);
        if (!c.Facts.CurrentErrorsOf(route.Client).Any(error => error.Kind == kind))
            return null;
        var all = c.Facts.ErrorsOf(route.Client, Period.Always).Where(error => error.Kind == kind).ToList();
        var run = all[Enumerable.Range(0, all.Count).Last(i => i == 0 || all[i].First - all[i - 1].Last > margin)..];
        var (began, lastAttempt) = (run[0].First, route.LastAttemptTime);
        // A node's counters move for many reasons, so they say nothing about a destination that it has never tried.
        var hasStopped = lastAttempt is { } last ? (last - began).Duration() < margin && c.Source.EndTime - last > Attempt.Tolerance
            : route.Client.Pod is not null && !route.ClientAttempts.Exists(attempt => attempt.Time - began > margin);
        return hasStopped ? (lastAttempt > began ? lastAttempt.Value : began, run.Sum(error => error.Count)) : null;
    }
}
