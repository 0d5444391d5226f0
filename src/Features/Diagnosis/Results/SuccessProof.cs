using Fabric.FlowRecords;

namespace Fabric.Diagnosis;

/// <summary>Decides whether connections that are not known to fail are known to work. That takes a recent success, and nothing that contradicts it.</summary>
/// <param name="routes">Each one running client's connections to the destination. A route has a leg for each target pod or endpoint.</param>
internal sealed class SuccessProof(EvidenceSource source, List<ClientRoute> routes)
{
    /// <summary>A client counts as steady after this many connections, if they were not one burst.</summary>
    private const int SteadyConnections = 8, SteadySeconds = 4;

    /// <summary>A steady client has gone silent after this many of its usual gaps.</summary>
    private const int SilentGaps = 5;

    private static readonly TimeSpan s_slowRoundTrip = TimeSpan.FromMilliseconds(150);

    private static readonly TimeSpan s_maxAge = TimeSpan.FromMinutes(2), s_minSilence = TimeSpan.FromSeconds(10);

    /// <summary>Stored records lag behind. Within a past minute, only the first and the last success have a time.</summary>
    private TimeSpan Uncertainty => source.Range.Until is not null ? TimeSpan.FromMinutes(1) : source.IsLive ? default : TimeSpan.FromSeconds(30);

    private IEnumerable<Attempt> Recent =>
        routes.SelectMany(route => route.Traffic, (_, p) => p.Sample).Where(sample => source.EndTime - sample.Time < s_maxAge);

    /// <summary>The successes that count, such as <c>12 attempts succeeded, the last at 02:55:01</c>; null if there are none.</summary>
    public string? Describe()
    {
        var attempts = routes.SelectMany(Successes).ToList();
        var lastReply = routes.SelectMany(Replies).Max(time => (DateTimeOffset?)time);
        var lastAttempt = attempts.Max(attempt => (DateTimeOffset?)attempt.Time);
        var replied = lastReply is { } time && !(time - lastAttempt < s_minSilence) ? $"an open connection received data at {DiagnosisText.Time(time)}" : null;
        return lastAttempt is not { } last ? replied
            : $"{DiagnosisText.Count(Math.Max(1, attempts.Sum(a => a.Count)), "attempt")} succeeded, the last at {DiagnosisText.Time(last)}"
                + (replied is null ? "" : $", and {replied}");
    }

    /// <summary>Why the successes don't prove that it works now; null if they do.</summary>
    public string? FindDoubt()
    {
        var clients = routes.GroupBy(route => $"{route.Client}").ToList();
        foreach (var client in clients)
        {
            if (FindSilence([.. client]) is { } silence)
                return $"{(clients.Count > 1 ? client.Key : "it")} {silence}";
        }
        var last = routes.SelectMany(route => Successes(route).Select(attempt => attempt.Time).Concat(Replies(route))).Max();
        return source.EndTime - last > s_maxAge + Uncertainty ? $"nothing has been observed for {DiagnosisText.Duration(source.EndTime - last)}" : null;
    }

    /// <summary>Whether the client's data is acknowledged, and no reply has been seen since.</summary>
    public bool IsWaiting() => Recent.Where(sample => sample.Tcp!.Statistics.Silent > 0).Max(sample => (DateTimeOffset?)sample.Time) is { } silent
        && !routes.SelectMany(Replies).Any(reply => silent - reply < s_minSilence);

    /// <summary>Observations that are no failure, but may be what the user is looking for.</summary>
    public IEnumerable<string> Notes()
    {
        var recent = Recent.ToList();
        if (recent.Select(sample => sample.Tcp!.Statistics).Aggregate((TcpStatistics?)null, TcpStatistics.Sum)?.MeanRoundTrip is { } time
            && time > s_slowRoundTrip)
            yield return $"The round-trip time is {DiagnosisText.Duration(time)}.";
        if (recent.Sum(sample => sample.Tcp!.Statistics.LateResets) is > 0 and var resets)
            yield return $"{DiagnosisText.Count(resets, "connection")} got a reset right after a reply. That does no harm if the reply was complete.";
    }

    private static IEnumerable<Attempt> Successes(ClientRoute route) =>
        route.Attempts.Where(p => p.Attempt is { IsSuccess: true, IsProbe: false } && IsConclusive(route, p.Attempt.Time, p.Leg)).Select(p => p.Attempt);

    private static IEnumerable<DateTimeOffset> Replies(ClientRoute route) =>
        route.Traffic.Select(p => p.Leg).OfType<Leg>().Distinct().SelectMany(leg => route.RepliesFrom(leg).Where(time => IsConclusive(route, time, leg)));

    /// <summary>A success proves nothing for a replaced target, or if a failure has come since.</summary>
    private static bool IsConclusive(ClientRoute route, DateTimeOffset success, Leg? leg) =>
        (leg is null || route.Legs.Exists(current => current.Period.IsOpen && current.Packet == leg.Packet))
        && !route.Findings.Exists(finding => (finding.AppliesTo(leg) || finding.Leg!.Address == leg!.Address)
            && (finding.Period.To - success > Attempt.Tolerance || finding.Failures.Exists(failure => failure.Time > success)));

    private string? FindSilence(List<ClientRoute> ofClient)
    {
        var attempts = ofClient.SelectMany(route => route.Attempts, (_, p) => p.Attempt).Where(a => a is { IsAfterHandshake: false, IsProbe: false })
            .OrderBy(a => a.Time).ToList();
        if (attempts is not [.., var last] || attempts.FindAll(attempt => last.Time - attempt.Time < s_maxAge) is not [var first, ..] steady)
            return null;
        var (count, span) = (Attempt.CountDistinct(steady), last.Time - first.Time);
        if (count < SteadyConnections || span.TotalSeconds < SteadySeconds)
            return null;
        var gap = span / (count - 1);
        var silence = source.EndTime - ofClient.SelectMany(route => route.RepliesFrom(null)).Append(last.Time).Max() - Uncertainty;
        return silence > s_minSilence && silence > SilentGaps * gap
            ? $"connected every {DiagnosisText.Duration(gap)} until {DiagnosisText.Time(last.Time)}, and no attempt has been recorded since"
            : null;
    }
}
