using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>A recorded connection with the pods at its ends.</summary>
/// <param name="Source">Null if the source is not a pod.</param>
internal sealed record DryRunConnection(
    NetworkName? Network, ConnectionTuple Connection, ClusterPods.Holder? Source, ClusterPods.Holder? Target, DateTimeOffset First, DateTimeOffset Last,
    bool IsOpen)
{
    private const string RecordNames = $"to record the names, apply the policy with the annotation {PolicyReader.Audit}: \"true\", or use --dns-records on. "
        + "Test again after the pods have reconnected";

    /// <summary>The addresses of the source's node. Only needed if the source used a Service.</summary>
    public required ImmutableArray<IpAddress> Node { get; init; }

    /// <summary>The names of <see cref="ResolvedAddress"/>, with their aliases.</summary>
    public required ImmutableArray<string> Domains { get; init; }

    /// <summary>The names that the source asked for.</summary>
    public required ImmutableArray<string> Questions { get; init; }

    public required IpAddress ResolvedAddress { get; init; }

    /// <summary>The names of the source's other targets, which may be LoadBalancer IPs of this one.</summary>
    public required Func<ConnectionTuple, IEnumerable<string>> OtherNames { get; init; }

    /// <summary>The same connection before kube-proxy translated it, if that was to a LoadBalancer IP or an external IP.</summary>
    public required ImmutableArray<ConnectionTuple> HostServices { get; init; }

    /// <summary>Whether the source's DNS answers are known to have been recorded, so that a target without a name had none.</summary>
    public required bool WereAnswersRead { get; init; }

    /// <summary>Null if the result may show both ends.</summary>
    public DryRunTeam? Team { get; init; }

    /// <returns>Null if the change makes no difference.</returns>
    public DryRunResult? Compare(PolicyEvaluator before, PolicyEvaluator after) => (Refusal(before, Domains), Refusal(after, Domains)) switch
    {
        (null, null) => CompareEachName(before, after),
        (null, { } refusal) when DependsOnUnknownName(after, refusal) => IsOpen
            ? Result(DryRunEffect.Cut, refusal, "no DNS answer was recorded for this open connection, so no name can allow it", RecordNames)
            : Result(DryRunEffect.Undecided, refusal, "no DNS answer was recorded for this address", RecordNames),
        (null, { } refusal) => Result(DryRunEffect.Cut, refusal, refusal.Reason, RemedyFor(after, refusal, Questions)),
        ({ } refusal, null) => Result(DryRunEffect.Allowed, refusal, $"now: {refusal.Reason}", null),
        _ => null,
    };

    private bool DependsOnUnknownName(PolicyEvaluator evaluator, PolicyVerdict refusal) => Domains.IsEmpty && !WereAnswersRead
        && refusal.Direction == PolicyDirection.Egress
        && Requested(evaluator).Any(connection => evaluator.MayAcceptBefore(refusal.Rule, refusal.Pod, connection));

    /// <summary>The forms of the connection whose target the source may have resolved.</summary>
    private IEnumerable<ConnectionTuple> Requested(PolicyEvaluator evaluator) =>
        evaluator.LoadBalancers.OriginsOf(Connection).Concat(HostServices).Concat(Target is null ? [Connection] : []);

    /// <summary>One allowed name opens an address only for a pod that has resolved that name.</summary>
    private DryRunResult? CompareEachName(PolicyEvaluator before, PolicyEvaluator after)
    {
        ImmutableArray<string> denied =
            Questions.Length < 2 ? [] : [.. Questions.Where(name => Refusal(before, Only(name)) is null && Refusal(after, Only(name)) is not null)];
        return denied is [var first, ..] && Refusal(after, Only(first)) is { } refusal
            ? Result(DryRunEffect.Undecided, refusal, $"the pod also resolved {string.Join(", ", denied)} to this address, which no rule would allow",
                RemedyFor(after, refusal, denied))
            : null;

        ImmutableArray<string> Only(string name) => [name, .. Domains.Except(Questions)];
    }

    private string? RemedyFor(PolicyEvaluator evaluator, PolicyVerdict refusal, ImmutableArray<string> names)
    {
        if (refusal.Direction == PolicyDirection.Ingress)
            return PolicyRemedy.ForPeer(refusal, PeerOf(Source));
        var requested = Requested(evaluator).Where(c => c.Target == ResolvedAddress);
        if (!names.IsEmpty && refusal.Outcome == PolicyOutcome.NoRule && requested.ToArray() is [var named, ..])
            return PolicyRemedy.ForDomains(evaluator.Evaluate(refusal.Pod, PolicyDirection.Egress, named), names) ?? refusal.Remedy;
        return refusal is { Outcome: PolicyOutcome.NoRule, Connection.Port: > 0 } && evaluator.LoadBalancers.Contains(refusal.Connection.Target)
            ? PolicyRemedy.ForLoadBalancer(refusal)
            : PolicyRemedy.ForPeer(refusal, HostServices.Contains(refusal.Connection) ? null : PeerOf(Target));
    }

    /// <summary>Why the connection is not allowed; null if it is.</summary>
    private PolicyVerdict? Refusal(PolicyEvaluator evaluator, ImmutableArray<string> names)
    {
        evaluator.NamesOf = connection => connection.Target == ResolvedAddress ? names : OtherNames(connection);
        return HostServices.Append(Connection).Select(leg => RefusalAt(Source, PolicyDirection.Egress, leg, evaluator))
            .FirstOrDefault(refusal => refusal is not null && !IsExempt(refusal))
            ?? RefusalAt(Target, PolicyDirection.Ingress, Connection, evaluator);
    }

    /// <summary>A NetworkPolicy can't keep a pod from its own node's addresses, but a ClusterNetworkPolicy can.</summary>
    private bool IsExempt(PolicyVerdict refusal) => refusal.Outcome == PolicyOutcome.NoRule && Node.Contains(refusal.Connection.Target);

    private PolicyVerdict? RefusalAt(ClusterPods.Holder? end, PolicyDirection direction, ConnectionTuple leg, PolicyEvaluator evaluator) =>
        end is not null && evaluator.State.Pods.GetValueOrDefault(PodPolicies.KeyOf(end.Pod.Namespace, end.Pod.Name, Network)) is { } policies
        && new ServiceEvaluator(evaluator, Node).Evaluate(policies, direction, leg) is { IsAllowed: false } verdict ? verdict : null;

    private bool IsHidden(ClusterPods.Holder end) => Team is not null && end.Pod.Namespace != Team.Namespace;

    private PodInfo? PeerOf(ClusterPods.Holder? end) => end is not null && IsHidden(end) ? PolicyRemedy.AnyPodOf(end.Pod.Namespace) : end?.Pod;

    /// <summary>A deleted pod's name is followed by a remark.</summary>
    private string? NameOf(ClusterPods.Holder? end) => end is not null && IsHidden(end) ? Workloads.OfPodName(end.Name.Split(' ')[0]) : end?.Name;

    private DryRunResult Result(DryRunEffect effect, PolicyVerdict by, string reason, string? remedy) => new(effect, new TestedConnection(
        NameOf(Source) ?? $"{Connection.Source}", Connection.Source, NameOf(Target) ?? Domains.FirstOrDefault() ?? $"{Connection.Target}", Connection.Target,
        Network, Connection.Service, First, Last, IsOpen, reason, by.Rule is { } rule ? [rule.Policy] : by.Isolating, by.Rule?.Part, remedy));
}

internal sealed record DryRunResult(DryRunEffect Effect, TestedConnection Connection);

internal enum DryRunEffect
{
    Cut,
    Allowed,
    Undecided,
}
