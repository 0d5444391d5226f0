using Fabric.FlowRecords;
using Fabric.History;

namespace Fabric.Diagnosis;

/// <summary>Finds clients whose own stack refuses to send. That leaves only a counter, which must coincide with the client's silence.</summary>
/// <remarks>A route is one client's connections to the destination.</remarks>
internal static class UnsentFindings
{
    /// <summary>How far apart a counter's first change and the last attempt may be, because counters are read at intervals.</summary>
    private static readonly TimeSpan s_margin = TimeSpan.FromSeconds(15);

    public static void AddTo(ClientRoute route, NetworkErrorFindings errors, DateTimeOffset end)
    {
        if (route.Findings.Exists(finding => finding.Period.IsOpen))
            return;
        var noRoute = route.Source.IsV6 ? NetworkErrorKind.NoRouteV6 : NetworkErrorKind.NoRouteV4;
        if (route.Client.Pod is { } pod && FindRun(route, errors, noRoute, end) is var (since, count))
        {
            route.Findings.Add(new Finding(Cause.InsidePod, $"its pod lacks an {route.Source.Family} route", Period.Since(since))
            {
                Evidence = [$"Its kernel found no route {DiagnosisText.Count(count, "time")}. Such attempts send no packet."],
                LikelyCause = "A VPN client, an init container or another CNI plugin has removed the pod's default route.",
                Remedy = new Remedy($"In {pod}, look at the routes:", route.Source.IsV6 ? "ip -6 route" : "ip route"),
            });
        }
        else if (route.Protocol == PacketProtocol.Udp && FindRun(route, errors, NetworkErrorKind.SendsDiscarded, end) is var (began, discarded))
        {
            route.Findings.Add(new Finding(Cause.InsidePod, "its own network stack discards its datagrams", Period.Since(began))
            {
                Evidence = [$"The kernel of {route.Client} discarded {DiagnosisText.Count(discarded, "outgoing packet")}, and none has left since."],
                LikelyCause = "A firewall rule in its output chain drops or rejects them.",
                Remedy = new Remedy("Look at the rules of the client's network namespace:", "iptables-save; nft list ruleset"),
            });
        }
    }

    /// <returns>When an error that is still being counted began, and its count; null unless the route has had no attempt since.</returns>
    private static (DateTimeOffset Since, long Count)? FindRun(ClientRoute route, NetworkErrorFindings errors, NetworkErrorKind kind, DateTimeOffset end)
    {
        if (!errors.CurrentErrorsOf(route.Client).Any(error => error.Kind == kind))
            return null;
        var all = errors.ErrorsOf(route.Client, Period.Always).Where(error => error.Kind == kind).ToList();
        var run = all[Enumerable.Range(0, all.Count).Last(i => i == 0 || all[i].First - all[i - 1].Last > s_margin)..];
        var (began, lastAttempt) = (run[0].First, route.Attempts.Max(p => (DateTimeOffset?)p.Attempt.Time));
        // A node's counters move for many reasons, so they say nothing about a destination that it has never tried.
        var hasStopped = lastAttempt is { } last ? (last - began).Duration() < s_margin && end - last > Attempt.Tolerance
            : route.Client.Pod is not null && !route.ClientAttempts.Exists(attempt => attempt.Time - began > s_margin);
        return hasStopped ? (lastAttempt > began ? lastAttempt.Value : began, run.Sum(error => error.Count)) : null;
    }
}
