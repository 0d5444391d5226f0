using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Adds the remedy to a denial, and doubts it where a rule for a domain name might allow the connection.</summary>
internal sealed class PolicyDenials(TeamView? team)
{
    private const string RecordNamesRemedy =
        $"to record the names, apply the policy with the annotation {PolicyReader.Audit}: \"true\", or use --dns-records on. "
        + "Test again after the pods have reconnected";

    public Failure Explain(Request request, Leg leg, PolicyEvaluator evaluator)
    {
        var (failure, denial) = (leg.Failure!, leg.Failure!.Denial!);
        if (team?.Hide(failure) is { } hidden)
            return hidden;
        var dependsOnName = request.Domains.IsEmpty && !request.WasDnsRecorded && denial.Direction == PolicyDirection.Egress
            && IsNameable(request, leg) && evaluator.MayAcceptBefore(denial.Rule, denial.Pod, denial.Connection);
        if (!dependsOnName)
            return failure with { Remedy = RemedyFor(request, leg, request.Recorded.QueriedNames ?? []) };
        return request.Recorded.Open
            ? failure with { Reason = "no DNS answer was recorded for this open connection, so no domain name rule can allow it", Remedy = RecordNamesRemedy }
            : failure with { Reason = "no DNS answer was recorded for this address", Remedy = RecordNamesRemedy, IsCertain = false };
    }

    /// <summary>Evaluates each queried name separately: a domain rule allows an address only for a pod that has resolved that name.</summary>
    /// <param name="route">Routes the request as if the client knew only these names.</param>
    public Prediction? CompareEachName(Request request, List<Leg> before, Func<ClusterState, ImmutableArray<string>, List<Leg>> route, Stages stages)
    {
        if (request.Recorded.QueriedNames is not { Length: > 1 } queried)
            return null;
        ImmutableArray<string> denied = [.. queried.Where(name => FindDenied(stages.Now, name) is null && FindDenied(stages.After, name) is not null)];
        if (denied is not [var first, ..] || FindDenied(stages.After, first) is not { } leg)
            return null;
        var reason = $"the pod also resolved {string.Join(", ", denied)} to this address, which no rule would allow";
        return new Prediction(request, Effect.Undecided, before[0], leg, reason, RemedyFor(request, leg, denied));

        Leg? FindDenied(ClusterState state, string name) =>
            route(state, [name, .. request.Domains.Except(queried)]).Find(each => each.Failure?.Denial is not null);
    }

    /// <summary>Whether a domain name could allow the denied connection: the client dialled its target, and that is outside the cluster.</summary>
    private static bool IsNameable(Request request, Leg leg)
    {
        var (target, server) = (leg.Failure!.Denial!.Connection.Target, leg.Server!.Value);
        var isInCluster = target == server.Address && server is not { Pod: null, Node: null };
        return target == request.Flow.RequestedAddress && !isInCluster;
    }

    private string? RemedyFor(Request request, Leg leg, ImmutableArray<string> names)
    {
        var denial = leg.Failure!.Denial!;
        if (denial.Direction == PolicyDirection.Ingress)
            return ForPeer(denial, leg.Client.PolicyPod);
        if (request.Frontend?.Service == ObjectSet.ApiService)
            return (denial with { IsToApiServer = true }).Remedy;
        if (!names.IsEmpty && denial.Outcome == PolicyOutcome.NoRule && IsNameable(request, leg))
            return PolicyRemedy.ForDomains(denial, names) ?? denial.Remedy;
        return ForPeer(denial, denial.Connection.Target == leg.Server!.Value.Address ? leg.Server.Value.PolicyPod : null);
    }

    private string? ForPeer(PolicyVerdict denial, Pod? peer)
    {
        var visible = VisiblePeer(peer);
        return (visible is { Name: not "" } ? PolicyRemedy.ForDenyRule(denial, visible) : null) ?? PolicyRemedy.ForPeer(denial, visible);
    }

    private PodInfo? VisiblePeer(Pod? peer) => peer is not null && team?.IsHidden(peer) == true ? PolicyRemedy.AnyPodOf(peer.Namespace) : peer?.Info;
}
