using Fabric.DomainNames;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Policy;
using static Fabric.Diagnosis.DiagnosisText;

namespace Fabric.Diagnosis.Causes;

/// <summary>The resolver's own connections to its upstream server fail, so it answers late, with an error, or not at all.</summary>
internal sealed class FailingUpstream() : Hypothesis(Symptom.LookupError | Symptom.Unanswered | Symptom.NoFailure)
{
    /// <summary>A resolver tries its upstream server for a few seconds before it gives up.</summary>
    private static readonly TimeSpan s_margin = TimeSpan.FromSeconds(12);

    protected override Verdict? Test(Case c)
    {
        if (c.IsWithoutFailure)
            return TestLateAnswers(c);
        var isLookup = c.Plan.Role == PlanRole.Resolver || c.LastAttempt?.Flow.Lookup?.Error is not (null or FailedLookup.NoSuchName or FailedLookup.NoAddress);
        if (!isLookup || c.LastAttempt is not { } last || Find(c, last.Time, last.Flow.Target.Address) is not { } cause)
            return null;
        return WithCause(c.Explain((c.Failure.Subject, cause.Finding.Key), $"{c.Failure.Reason}, and {ReasonOf(cause)}"), cause);
    }

    /// <summary>An answer that comes after the client has given up is a success to conntrack. Only the client's kernel counts it as undelivered.</summary>
    private static Finding? TestLateAnswers(Case c)
    {
        var late = c.Facts.ErrorsOf(c.Route.Client, Period.Always).Where(error => error.Kind == NetworkErrorKind.LateDatagrams).ToList();
        if (c.Plan.Role != PlanRole.Connection || late is not [.., var last] || c.Source.EndTime - last.Last > Facts.CurrentTime
            || c.RecentAttempts.Exists(attempt => attempt is { IsSuccess: false, RequestedPort: DnsLayout.DnsPort })
            || Find(c, last.Last, resolver: null) is not { } cause)
            return null;
        var during = late.FindAll(error => error.Last >= cause.Finding.Period.From);
        var fact = $"{Count(during.Sum(error => error.Count), "datagram")} reached the client after it had closed the socket.";
        var finding = c.Explain(cause.Finding.Key, $"its DNS lookups time out, and {ReasonOf(cause)}", fact).Since(cause.Finding.Period.From);
        return WithCause(finding with { Cause = Cause.Lookup, Leg = null }, cause);
    }

    /// <summary>Only a failure of the same resolver at the same moment counts. An earlier one may be another client's.</summary>
    private static RouteFinding? Find(Case c, DateTimeOffset time, IpAddress? resolver) => c.Facts.UpstreamFailures.Find(upstream =>
        upstream.Finding.Failures is [var first, ..] failures && new Period(first.Time, failures[^1].Time).Contains(time, s_margin)
        && (resolver is not { } address || upstream.Route.Client.Addresses.Contains(address) || c.LastAttempt?.Flow.Target.Kind != TrafficEndKind.Pod));

    private static string ReasonOf(RouteFinding cause) => $"the resolver can't reach its upstream server: {cause.Finding.Reason}";

    private static Finding WithCause(Finding finding, RouteFinding cause)
    {
        var fact = $"The resolver's own connections fail: {cause.Connection}.";
        var explained = cause.Finding.LikelyCause is { } inference ? finding.Infer(fact, inference) : finding with { Evidence = finding.Evidence.Add(fact) };
        return explained with
        {
            Changes = cause.Finding.Changes, Evidence = [.. explained.Evidence, .. cause.Finding.Evidence], Remedy = cause.Finding.Remedy ?? finding.Remedy,
        };
    }
}
