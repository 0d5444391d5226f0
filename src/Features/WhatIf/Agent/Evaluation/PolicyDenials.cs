using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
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
            && RequestedTuples(request, leg).Any(connection => evaluator.MayAcceptBefore(denial.Rule, denial.Pod, connection));
        if (!dependsOnName)
            return failure with { Remedy = RemedyFor(request, leg, evaluator, request.Recorded.QueriedNames ?? []) };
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
        return new Prediction(request, Effect.Undecided, before[0], leg, reason, RemedyFor(request, leg, stages.After.Policies.Evaluator, denied));

        Leg? FindDenied(ClusterState state, string name) =>
            route(state, [name, .. request.Domains.Except(queried)]).Find(each => each.Failure?.Denial is not null);
    }

    /// <summary>The connection's tuples, before or after NAT, whose target the client may have got from DNS.</summary>
    private static IEnumerable<ConnectionTuple> RequestedTuples(Request request, Leg leg)
    {
        var direct = new ConnectionTuple(leg.Client.Address, leg.Server!.Value.Address, request.Flow.Protocol, leg.Port);
        var denial = leg.Failure!.Denial!;
        ConnectionTuple[] viaHost = denial.Connection is var seen && seen != direct ? [seen] : [];
        return viaHost.Concat(leg.Server.Value.Pod is null ? [direct] : []);
    }

    private string? RemedyFor(Request request, Leg leg, PolicyEvaluator evaluator, ImmutableArray<string> names)
    {
        var denial = leg.Failure!.Denial!;
        if (denial.Direction == PolicyDirection.Ingress)
        {
            return leg.IsMasqueraded && request.Frontend is { Kinds: not [FrontendKind.ClusterIp] } && denial.Outcome == PolicyOutcome.NoRule
                ? $"set externalTrafficPolicy to Local, so that the policy sees the client's address; or {PolicyRemedy.ForPeer(denial, null)}"
                : ForPeer(denial, leg.IsMasqueraded ? null : leg.Client.PolicyPod);
        }
        if (request.Frontend?.Service == ObjectSet.ApiService)
            return (denial with { IsToApiServer = true }).Remedy;
        var requested = RequestedTuples(request, leg).Where(connection => connection.Target == request.Flow.RequestedAddress);
        if (!names.IsEmpty && denial.Outcome == PolicyOutcome.NoRule && requested.ToArray() is [var named, ..])
            return PolicyRemedy.ForDomains(evaluator.Evaluate(denial.Pod, PolicyDirection.Egress, named), names) ?? denial.Remedy;
        return ForPeer(denial, denial.Connection.Target == leg.Server!.Value.Address ? leg.Server.Value.PolicyPod : null);
    }

    private string? ForPeer(PolicyVerdict denial, Pod? peer)
    {
        var visible = VisiblePeer(peer);
        return (visible is { Name: not "" } ? PolicyRemedy.ForDenyRule(denial, visible) : null) ?? PolicyRemedy.ForPeer(denial, visible);
    }

    private PodInfo? VisiblePeer(Pod? peer) => peer is not null && team?.IsHidden(peer) == true ? PolicyRemedy.AnyPodOf(peer.Namespace) : peer?.Info;
}
