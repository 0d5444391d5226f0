using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy.Agent;

/// <summary>A recorded connection with the pods at its ends, for evaluating a policy change before it is applied.</summary>
/// <param name="Source">Null if the source is not a pod.</param>
internal sealed record DryRunConnection(
    NetworkName? Network, ConnectionTuple Connection, ClusterPods.OwningPod? Source, ClusterPods.OwningPod? Target, DateTimeOffset First, DateTimeOffset Last,
    bool IsOpen)
{
    private const string RecordNamesRemedy =
        $"to record the names, apply the policy with the annotation {PolicyReader.Audit}: \"true\", or use --dns-records on. "
        + "Test again after the pods have reconnected";

    /// <summary>The addresses of the source's node. Only needed if the source used a Service.</summary>
    public required ImmutableArray<IpAddress> NodeAddresses { get; init; }

    /// <summary>The names of <see cref="ResolvedAddress"/>, with their aliases.</summary>
    public required ImmutableArray<string> Domains { get; init; }

    /// <summary>The names in the source's DNS queries.</summary>
    public required ImmutableArray<string> QueriedNames { get; init; }

    public required IpAddress ResolvedAddress { get; init; }

    /// <summary>Returns the domain names of the source's other targets, such as a LoadBalancer IP that forwards to this target.</summary>
    public required Func<ConnectionTuple, IEnumerable<string>> OtherNames { get; init; }

    /// <summary>The same connection before kube-proxy translated it, if that was to a LoadBalancer IP or an external IP.</summary>
    public required ImmutableArray<ConnectionTuple> HostServices { get; init; }

    /// <summary>Whether the source's DNS answers are known to have been recorded, so that a target without a name had none.</summary>
    public required bool WasDnsRecorded { get; init; }

    /// <summary>The namespace of a team (a namespace-scoped user); null if the result may show both ends.</summary>
    public DryRunTeam? Team { get; init; }

    /// <returns>Null if the change makes no difference.</returns>
    public DryRunResult? Compare(PolicyEvaluator before, PolicyEvaluator after) => (FindDenial(before, Domains), FindDenial(after, Domains)) switch
    {
        (null, null) => CompareEachName(before, after),
        (null, { } denial) when DependsOnUnknownName(after, denial) => IsOpen
            ? Result(DryRunEffect.Denied, denial, "no DNS answer was recorded for this open connection, so no domain name rule can allow it", RecordNamesRemedy)
            : Result(DryRunEffect.Undecided, denial, "no DNS answer was recorded for this address", RecordNamesRemedy),
        (null, { } denial) => Result(DryRunEffect.Denied, denial, denial.Reason, RemedyFor(after, denial, QueriedNames)),
        ({ } denial, null) => Result(DryRunEffect.Allowed, denial, $"now: {denial.Reason}", null),
        _ => null,
    };

    private bool DependsOnUnknownName(PolicyEvaluator evaluator, PolicyVerdict denial) => Domains.IsEmpty && !WasDnsRecorded
        && denial.Direction == PolicyDirection.Egress
        && RequestedTuples(evaluator).Any(connection => evaluator.MayAcceptBefore(denial.Rule, denial.Pod, connection));

    /// <summary>The connection's tuples, before or after NAT, whose target the source may have got from DNS.</summary>
    private IEnumerable<ConnectionTuple> RequestedTuples(PolicyEvaluator evaluator) =>
        evaluator.LoadBalancers.OriginsOf(Connection).Concat(HostServices).Concat(Target is null ? [Connection] : []);

    /// <summary>Evaluates each queried name separately: a domain rule allows an address only for a pod that has resolved that name.</summary>
    private DryRunResult? CompareEachName(PolicyEvaluator before, PolicyEvaluator after)
    {
        ImmutableArray<string> denied =
            QueriedNames.Length < 2 ? []
                : [.. QueriedNames.Where(name => FindDenial(before, WithAliases(name)) is null && FindDenial(after, WithAliases(name)) is not null)];
        return denied is [var first, ..] && FindDenial(after, WithAliases(first)) is { } denial
            ? Result(DryRunEffect.Undecided, denial, $"the pod also resolved {string.Join(", ", denied)} to this address, which no rule would allow",
                RemedyFor(after, denial, denied))
            : null;

        ImmutableArray<string> WithAliases(string name) => [name, .. Domains.Except(QueriedNames)];
    }

    private string? RemedyFor(PolicyEvaluator evaluator, PolicyVerdict denial, ImmutableArray<string> names)
    {
        if (denial.Direction == PolicyDirection.Ingress)
            return PolicyRemedy.ForPeer(denial, PeerOf(Source));
        var requested = RequestedTuples(evaluator).Where(c => c.Target == ResolvedAddress);
        if (!names.IsEmpty && denial.Outcome == PolicyOutcome.NoRule && requested.ToArray() is [var named, ..])
            return PolicyRemedy.ForDomains(evaluator.Evaluate(denial.Pod, PolicyDirection.Egress, named), names) ?? denial.Remedy;
        return denial is { Outcome: PolicyOutcome.NoRule, Connection.Port: > 0 } && evaluator.LoadBalancers.Contains(denial.Connection.Target)
            ? PolicyRemedy.ForLoadBalancer(denial)
            : PolicyRemedy.ForPeer(denial, HostServices.Contains(denial.Connection) ? null : PeerOf(Target));
    }

    /// <summary>Why the connection is not allowed; null if it is.</summary>
    private PolicyVerdict? FindDenial(PolicyEvaluator evaluator, ImmutableArray<string> names)
    {
        evaluator.NamesOf = connection => connection.Target == ResolvedAddress ? names : OtherNames(connection);
        return HostServices.Append(Connection).Select(leg => FindDenialAt(Source, PolicyDirection.Egress, leg, evaluator))
            .FirstOrDefault(denial => denial is not null && !IsExempt(denial))
            ?? FindDenialAt(Target, PolicyDirection.Ingress, Connection, evaluator);
    }

    /// <summary>A NetworkPolicy can't keep a pod from its own node's addresses, but a ClusterNetworkPolicy can.</summary>
    private bool IsExempt(PolicyVerdict denial) => denial.Outcome == PolicyOutcome.NoRule && NodeAddresses.Contains(denial.Connection.Target);

    private PolicyVerdict? FindDenialAt(ClusterPods.OwningPod? end, PolicyDirection direction, ConnectionTuple leg, PolicyEvaluator evaluator) =>
        end is not null && evaluator.State.Pods.GetValueOrDefault(PodPolicies.KeyOf(end.Pod.Namespace, end.Pod.Name, Network)) is { } policies
        && new ServiceEvaluator(evaluator, NodeAddresses).Evaluate(policies, direction, leg) is { IsAllowed: false } verdict ? verdict : null;

    private bool IsHidden(ClusterPods.OwningPod end) => Team is not null && end.Pod.Namespace != Team.Namespace;

    private PodInfo? PeerOf(ClusterPods.OwningPod? end) => end is not null && IsHidden(end) ? PolicyRemedy.AnyPodOf(end.Pod.Namespace) : end?.Pod;

    /// <summary>The name to display. A hidden pod is shown as its workload, without the " (gone)" suffix of a deleted pod.</summary>
    private string? NameOf(ClusterPods.OwningPod? end) => end is not null && IsHidden(end) ? Workloads.FromPodName(end.Name.Split(' ')[0]) : end?.Name;

    private DryRunResult Result(DryRunEffect effect, PolicyVerdict verdict, string reason, string? remedy) => new(effect, new TestedConnection(
        NameOf(Source) ?? $"{Connection.Source}", Connection.Source, NameOf(Target) ?? Domains.FirstOrDefault() ?? $"{Connection.Target}", Connection.Target,
        Network, Connection.Service, First, Last, IsOpen, reason,
        verdict.Rule is { } rule ? [rule.Policy] : verdict.IsolatingPolicies, verdict.Rule?.Part, remedy));
}

internal sealed record DryRunResult(DryRunEffect Effect, TestedConnection Connection);

internal enum DryRunEffect
{
    /// <summary>The connection is allowed now, and would be denied.</summary>
    Denied,
    /// <summary>The connection is denied now, and would be allowed.</summary>
    Allowed,
    /// <summary>The connection is allowed now. The new verdict depends on which DNS name the pod used, which is unknown.</summary>
    Undecided,
}
