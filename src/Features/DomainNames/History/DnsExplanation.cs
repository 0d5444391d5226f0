using System.Collections.Immutable;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.DomainNames;

/// <summary>Explains how a pod's DNS answers affect the verdict on a traced connection.</summary>
/// <param name="Verdict">The verdict of the pod's egress policies; null if none selects it.</param>
/// <param name="Answers">The pod's answers with the target's address, the newest first.</param>
internal sealed record DnsExplanation(PastNode Node, AttachmentId Pod, ConnectionTuple Connection, PolicyVerdict? Verdict, ImmutableArray<DnsAnswer> Answers)
{
    private const int MaxOtherNames = 5;

    /// <summary>How to allow the connection; null if domain names are irrelevant to it.</summary>
    public string? Remedy => IsTargetInCluster ? null : Answers.FirstOrDefault(WouldAllow) switch
    {
        { Status: DnsAnswerStatus.Expired } => "if the client caches addresses longer than their TTL, raise --dns-grace-period",
        { Status: DnsAnswerStatus.Untrusted, Resolver: var resolver } => $"let the pod use the cluster's DNS, or add {resolver} to --dns-resolvers",
        _ when Answers.FirstOrDefault(a => a.Key.IsTrusted) is { } trusted && Verdict is { IsAllowed: false } denial =>
            PolicyRemedy.ForDomains(denial, [trusted.Name]) is var remedy && OtherNames(trusted) is { } others && remedy is not null
                ? $"{remedy}, or instead of {trusted.Name} the name that the client uses: it also resolved {others} to this address" : remedy,
        _ => WouldAllow(_ => Patterns)
            ? "the pod must resolve an allowed name before it connects, or allow only this address and port by an ipBlock" : null,
    };

    private bool IsTargetInCluster => InClusterAddresses.AsRecorded(Node.State).Contains(Connection.Target);

    /// <summary>The names in the pod's rules.</summary>
    private IEnumerable<string> Patterns => Verdict?.Pod.Rules.Select(r => Node.State.Policies.Rules.GetValueOrDefault(r.Rule)?.Domain).OfType<string>() ?? [];

    /// <returns>Null if the connection is not from a pod of this node, or is to a pod whose name was not resolved.</returns>
    public static DnsExplanation? Of(PastNode node, TracedEndpoints ends) =>
        ends.Source is { } pod && node.State.Dns.Find(pod, ends.Connection.Target).ToImmutableArray() is var answers
        && (ends.Target is null || !answers.IsEmpty)
            ? new DnsExplanation(node, pod, ends.Connection, ends.EvaluatePolicies(node.State, PolicyDirection.Egress),
                [.. answers.OrderByDescending(a => a.At)])
            : null;

    /// <returns>Null if domain names are irrelevant to the connection.</returns>
    public async Task<string?> DescribeAsync(NodeHistory history, DateTimeOffset at, CancellationToken cancellationToken)
    {
        if (Verdict is { Rule.Domain: { } pattern }
            && Answers.FirstOrDefault(a => a.Status == DnsAnswerStatus.Valid && a.Names.Any(name => DomainPattern.Matches(pattern, name))) is { } allowing)
            return $"{Verdict.Reason}: {DescribeAnswer(allowing, at)}, valid until {Humanize.Time(allowing.Expires, at)}";

        if (Verdict is not { IsAllowed: false } || !Patterns.Any())
            return Answers.FirstOrDefault(a => a.Key.IsTrusted) is { } trusted ? DescribeAnswer(trusted, at) : null;

        if (IsTargetInCluster)
            return Answers.IsEmpty ? null : $"a domain name allows no pod or node of the cluster: {DescribeAnswer(Answers[0], at)}";
        return Answers.IsEmpty
            ? await DescribeRemovedAnswerAsync(history, at, cancellationToken)
            : DescribeDenial(Answers.FirstOrDefault(WouldAllow) ?? Answers[0], at);
    }

    /// <summary>A packet does not tell which of an address's names the client meant.</summary>
    /// <returns>Null if there is no other.</returns>
    private string? OtherNames(DnsAnswer answer) =>
        Answers.Where(other => other.Key.IsTrusted && other.Name != answer.Name).Select(other => other.Name).Distinct().ToArray() is [_, ..] names
            ? string.Join(", ", names.Take(MaxOtherNames)) : null;

    private static string DescribeAnswer(DnsAnswer answer, DateTimeOffset at) => answer.Resolver is null
        ? $"the agent recovered {answer.Address} for {answer.Name} from the bridge's flows at {Humanize.Time(answer.At, at)}"
        : $"resolver {answer.Resolver} answered {string.Join(" → ", answer.Names)} with {answer.Address} at {Humanize.Time(answer.At, at)}, "
            + $"TTL {answer.TtlSeconds} s";

    private string DescribeDenial(DnsAnswer answer, DateTimeOffset at)
    {
        if (!WouldAllow(answer) || answer.Status == DnsAnswerStatus.Valid)
        {
            return Verdict switch
            {
                { Outcome: PolicyOutcome.NoRule } denial => $"no rule allows {answer.Name} on {denial.Connection.Service}: {DescribeAnswer(answer, at)}",
                { Outcome: PolicyOutcome.Denied } denial => $"the name {answer.Name} is {denial.Reason}: {DescribeAnswer(answer, at)}",
                _ => DescribeAnswer(answer, at),
            };
        }
        if (answer.Status == DnsAnswerStatus.Untrusted)
            return $"the answer came from an untrusted resolver: {DescribeAnswer(answer, at)}";
        var when = at > answer.Expires ? $"{Humanize.Duration(at - answer.Expires)} earlier" : $"at {Humanize.Time(answer.Expires, at)}";
        return $"the answer had expired {when}, so only existing connections are allowed: {DescribeAnswer(answer, at)}";
    }

    private bool WouldAllow(DnsAnswer answer) => WouldAllow(c => c.Target == answer.Address ? answer.Names : []);

    private bool WouldAllow(Func<ConnectionTuple, IEnumerable<string>> namesOf) => Verdict is { IsAllowed: false }
        && new PolicyEvaluator(Node.State.Policies) { NamesOf = namesOf }.Evaluate(Verdict.Pod, PolicyDirection.Egress, Connection).IsAllowed;

    /// <summary>Searches the journal for an answer that is no longer in the state.</summary>
    private async Task<string> DescribeRemovedAnswerAsync(NodeHistory history, DateTimeOffset at, CancellationToken cancellationToken)
    {
        var notFound = $"no DNS answer with {Connection.Target} was seen for this pod";
        await using var dnsJournal = await DnsHistory.Instance.OpenSiblingAsync(history.Path, cancellationToken);
        if (dnsJournal is null)
            return notFound;

        var until = FeatureJournal.QueryTime(history, at);
        await foreach (var e in dnsJournal.ReadBackwardAsync(
            new PersistenceId(DnsEvents.Kind, Node.Name.Value), dnsJournal.Extent.LastOrdering, cancellationToken))
        {
            if (e.Envelope.Hlc.Time > until || e.Event is not DnsAnswersChanged change)
                continue;

            foreach (var pod in change.Pods.Where(pod => pod.Attachment == Pod))
            {
                if (pod.Evicted.FirstOrDefault(key => key.Address == Connection.Target) is { Name: { } name })
                {
                    return $"the answer for {name} was evicted at {Humanize.Time(e.Envelope.Hlc.Time, at)}, because the pod had reached "
                        + "--dns-max-names or --dns-max-addresses";
                }

                if (pod.Set.FirstOrDefault(a => a.Address == Connection.Target) is { } answer)
                    return DescribeDenial(answer, at);
            }
        }

        return dnsJournal.Extent.DroppedThrough == 0 ? notFound
            : $"{notFound} since {Humanize.Time(dnsJournal.Extent.FirstTime, at)}, where the journal of DNS answers begins";
    }
}
