using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Words an evaluation by workload, for <c>fabric what-if</c>.</summary>
internal sealed class WhatIfReport(Evaluation evaluation)
{
    private const int MaxNamedAddresses = 3;

    private const string ExternalClients = "external clients";

    /// <summary>Parts of the paths of fields that matter for connections, and are not evaluated.</summary>
    private static readonly string[] s_unevaluatedServiceFields =
        ["metadata.annotations", "loadBalancerClass", "publishNotReadyAddresses", "sessionAffinity"];

    private readonly Responsibility _responsibility = new(evaluation.Scenario);

    private Scenario Scenario => evaluation.Scenario;

    public WhatIfResult Build()
    {
        ChangeFinding[] findings = [.. FromPredictions(), .. FromOpenings(), .. FromExposures(), .. FromRefusals(), .. FromBudgets(), .. FromExternalNames()];
        findings = [.. findings, .. FromDoubts(findings)];
        var drains = Scenario.Change.Drained.Select(node => new ChangedObject(new ObjectId("Node", null, node), "--drain", ObjectAction.Drained));
        var changes = Scenario.Changes.Values.Select(change => new ChangedObject(change.Id, change.Proposed.File, change.Action, CountPods(change.Id)))
            .Concat(drains);
        var routes = evaluation.Requests.Where(request => !request.IsAssumed).DistinctBy(RouteOf);
        return new WhatIfResult(evaluation.At, evaluation.Gaps.Since, evaluation.Records.Nodes.Count(node => node.Fault is null), routes.Count(),
            [.. changes.OrderBy(change => $"{change.Id}", StringComparer.Ordinal)],
            [.. findings.OrderBy(finding => finding.Effect).ThenBy(finding => finding.Route(), StringComparer.Ordinal)],
            [.. evaluation.Gaps.All.OrderBy(missing => missing.Node)],
            [.. NotEvaluated().OrderBy(other => $"{other.Id}", StringComparer.Ordinal)],
            [.. Limits()]);
    }

    private static string Describe(IEnumerable<PortRange> ports) =>
        Probes.JoinPorts(ports) is var joined && Probes.AllPorts.All(joined.Contains) ? "all ports" : string.Join(", ", joined);

    private int? CountPods(ObjectId id) => Scenario.Proposed.Policies.GetValueOrDefault(id) is { } policy
        ? evaluation.Stages.After.Pods.Count(pod => Scenario.Proposed.Selects(policy.Subject, pod))
        : null;

    private string NameOf(Pod pod) => evaluation.Team?.NameOf(pod) ?? pod.Workload;

    private string NameOf(RecordedEnd end) => end.Pod is { Origin: not PodOrigin.Unknown } pod ? NameOf(pod) : end.Name;

    private (string From, string To, string Port, NetworkName? Network) RouteOf(Request request)
    {
        var client = request.Client is { End.Kind: TrafficEndKind.External, Pod: null } ? ExternalClients : NameOf(request.Client);
        // A team sees the names of its own Services only.
        var service = request.Frontend?.Service is { } id && (evaluation.Team?.Namespace ?? id.Namespace) == id.Namespace ? $"{id}" : null;
        var domain = request.Server.Pod is null ? request.Domains.FirstOrDefault() : null;
        return (client, service ?? domain ?? NameOf(request.Server), request.Port, request.Flow.Network);
    }

    private IEnumerable<ChangeFinding> FromPredictions() =>
        from prediction in evaluation.Predictions
        // A team learns nothing about others, except that they would lose a connection.
        where prediction.Effect != Effect.Source || evaluation.Team is null || prediction.Service is not null
            || prediction.Request.Client.Pod?.Namespace == evaluation.Team.Namespace
        group prediction by RouteOf(prediction.Request) into route
        let effect = route.Min(prediction => prediction.Effect)
        // The order makes the wording independent of which node answered first.
        let worst = route.Where(prediction => prediction.Effect == effect).OrderBy(prediction => prediction.Request.IsV6)
            .ThenBy(prediction => prediction.Reason, StringComparer.Ordinal).ThenBy(prediction => prediction.Remedy, StringComparer.Ordinal).ToArray()
        select new ChangeFinding(effect, route.Key.From, route.Key.To, route.Key.Port, ReasonOf(worst, route.Key.From), _responsibility.Of(worst[0]),
            worst[0].Leg.Failure?.Cause, RemedyOf(worst, route.Key.To), route.Key.Network, worst.Max(prediction => prediction.Request.Recorded.Last),
            EndpointsOf(worst));

    /// <summary>A rule for an address allows only its own IP family.</summary>
    private static string? RemedyOf(Prediction[] same, string to)
    {
        if (same[0] is { Recurs: true, Effect: Effect.Rollout })
            return $"{same[0].Remedy}. If the pause is expected, add {{to: {to}, effect: rollout}} to the file of --accept";
        var (first, forV6) = (same[0], same.FirstOrDefault(prediction => prediction.Request.IsV6)?.Remedy);
        return first.Remedy is null || forV6 is null || forV6 == first.Remedy ? first.Remedy : $"{first.Remedy}. For IPv6, {forV6}";
    }

    private string ReasonOf(Prediction[] same, string client)
    {
        var (first, reason) = (same[0].Request, same[0].Reason);
        if (same[0].Effect <= Effect.Rollout && (first.Frontend?.Port ?? first.Flow.Port) == RequestResolver.DnsPort)
            reason = $"{reason}. These are DNS lookups, so its connections to names fail too";
        if (first.IsAssumed)
            reason = $"{reason}. None of its DNS lookups was recorded, but it may need one to reconnect";
        if (client != ExternalClients)
            return reason;
        var addresses = same.Select(prediction => prediction.Request.Flow.Source).Distinct().OrderBy(end => end.Address).ToArray();
        var more = addresses.Length > MaxNamedAddresses ? $" and {addresses.Length - MaxNamedAddresses} more" : "";
        return $"{reason} (from {string.Join(", ", addresses.Take(MaxNamedAddresses))}{more})";
    }

    private ImmutableArray<string>? EndpointsOf(Prediction[] same) =>
        same[0].Request.Frontend is null ? null : WorkloadsOf(same.Select(prediction => prediction.Before));

    private ImmutableArray<string> WorkloadsOf(IEnumerable<Leg> legs) =>
        [.. legs.Select(leg => leg.Server?.Pod).OfType<Pod>().Select(NameOf).Distinct().Order(StringComparer.Ordinal)];

    private IEnumerable<ChangeFinding> FromOpenings() =>
        from opening in new RuleOpenings(Scenario, evaluation.Stages, evaluation.Team).Find()
        let ends = opening.Direction == PolicyDirection.Ingress ? (opening.Peer, opening.Subject.Workload) : (opening.Subject.Workload, opening.Peer)
        group opening by (From: ends.Item1, To: ends.Item2, opening.Network) into route
        let first = route.First()
        select new ChangeFinding(Effect.Opened, route.Key.From, route.Key.To, Describe(route.SelectMany(opening => opening.Ports)),
            first.Rule is { } rule ? $"allowed by {rule}" : $"no policy restricts the {EnumNames.Of(first.Direction)} of {first.Subject.Workload}",
            [.. route.SelectMany(opening => _responsibility.Of(opening)).Distinct()], Network: route.Key.Network);

    private IEnumerable<ChangeFinding> FromExposures()
    {
        var exposures = new ServiceExposure(Scenario, evaluation.Stages, evaluation.Team).Find(Scenario.NamespacesOf(Scenario.Changes.Values));
        return from exposure in exposures
               group exposure by (exposure.Clients, exposure.Service.Id, Port: Service.NumberOf(exposure.Port)) into route
               let reason = $"reachable from outside the cluster, at {string.Join(" and ", route.Select(WayOf).Distinct())}"
               let fields = route.SelectMany(exposure => _responsibility.Of(exposure)).Distinct()
               select new ChangeFinding(Effect.Opened, route.Key.Clients, $"{route.Key.Id}", $"{route.Key.Port}", reason, [.. fields],
                   Endpoints: WorkloadsOf(route.Select(exposure => exposure.Leg)));

        static string WayOf(Exposure exposure) => exposure.Kind switch
        {
            FrontendKind.LoadBalancer => "its LoadBalancer IP",
            FrontendKind.NodePort => exposure.Port.NodePort is > 0 and var port ? $"node port {port}" : "a node port",
            _ => "an external IP",
        };
    }

    /// <summary>A pool's refusal may quote its selectors, which a team may not read.</summary>
    private IEnumerable<ChangeFinding> FromRefusals() =>
        from refusal in Scenario.Forecast.Refusals.Values
        let reason = $"its new pods would get no address{(evaluation.Team is null ? $": {refusal.Reason}" : " from the pool that they name")}"
        select new ChangeFinding(Effect.Break, refusal.Pod.Workload, "any address", "", reason, _responsibility.OfAddresses(refusal.Pod), Cause.NoPod,
            "name a PodIPPool that exists and selects them");

    /// <summary>Such a policy also refuses the connections that were not recorded.</summary>
    private IEnumerable<ChangeFinding> FromBudgets() => Scenario.Budgets.Excesses.Select(excess =>
    {
        var isHidden = evaluation.Team is { } team && excess.Policy.Namespace != team.Namespace;
        var node = excess.Node is null || isHidden ? "a node" : $"node {excess.Node}";
        var when = excess.Effect switch
        {
            Effect.Rollout => "until the pods are replaced, ",
            Effect.Undecided => "if the new pods run there, ",
            _ => "",
        };
        return new ChangeFinding(excess.Effect, "any address", isHidden ? "another namespace's policy" : $"{excess.Policy}", "",
            $"on {node}, {when}it would exceed its namespace's budget for policies, and allow nothing", _responsibility.Of(excess), Cause.Policy,
            PolicyRemedy.OverBudget);
    }).DistinctBy(finding => (finding.Effect, finding.To));

    /// <summary>The clients of an ExternalName Service connect to another name's address, so only their DNS answers show them.</summary>
    private IEnumerable<ChangeFinding> FromExternalNames() =>
        from change in Scenario.Changes.Values
        let service = Scenario.Now.Services.GetValueOrDefault(change.Id)
        where service is { IsExternalName: true } && Scenario.Proposed.Services.GetValueOrDefault(change.Id)?.Spec.ExternalName != service.Spec.ExternalName
        where !evaluation.Predictions.Any(prediction => prediction.Service == change.Id)
        let reason = $"it is no longer an alias of {service.Spec.ExternalName}, and its clients are not known"
        select new ChangeFinding(Effect.Undecided, "any pod", $"{change.Id}", "", reason, [.. _responsibility.OfService(change.Id, "spec")], Cause.Lookup,
            "check that its clients reach the new target");

    /// <param name="found">A connection that may fail for another reason needs no second finding.</param>
    private IEnumerable<ChangeFinding> FromDoubts(ChangeFinding[] found)
    {
        var failing = found.Where(finding => finding.Effect <= Effect.Undecided).Select(f => (f.From, f.To, f.Port, f.Network)).ToHashSet();
        var doubts = ApplyDoubts.Find(Scenario, evaluation.Stages).ToLookup(doubt => (ObjectId?)doubt.Service);
        return from request in evaluation.Requests
               where !request.IsAssumed && (evaluation.Team is null || request.Frontend?.Service.Namespace == evaluation.Team.Namespace)
               from doubt in doubts[request.Frontend?.Service]
               where doubt.Port is null || doubt.Port == request.Frontend!.Port
               group (doubt, request.Recorded.Last) by RouteOf(request) into route
               where !failing.Contains(route.Key)
               let doubt = route.First().doubt
               select new ChangeFinding(Effect.Undecided, route.Key.From, route.Key.To, route.Key.Port, doubt.Reason, [doubt.Field], doubt.Cause,
                   doubt.Remedy, route.Key.Network, route.Max(entry => entry.Last));
    }

    private IEnumerable<OtherObject> NotEvaluated() => Scenario.Change.Others.Concat(
        from change in Scenario.Changes.Values
        from changed in change.Fields
        where change.Kind.Role == KindRole.Service
            ? s_unevaluatedServiceFields.Any(changed.Path.Contains) && !ServiceChecks.AddressFields.Any(changed.Path.Contains)
            : change.Kind.Role == KindRole.Workload && changed.Path.Contains("k8s.v1.cni.cncf.io/", StringComparison.Ordinal)
        select new OtherObject(change.Id, change.Proposed.File, change.Action, changed.Path));

    private IEnumerable<string> Limits()
    {
        if (!Scenario.Change.HasBase && Scenario.Objects.Any(applied => applied.After is not null))
            yield return "what would be deleted, and whether the objects that are not evaluated change: pass the previous manifests with --base";
        if (Scenario.Objects.Any(applied => Scenario.Proposed.Policies.GetValueOrDefault(applied.Id) is { IsAudited: true }))
            yield return "what the policies in audit mode would drop if they were enforced: pass --enforce";
        if (Scenario.Changes.Count == 0 && Scenario.Change.Drained.IsEmpty)
            yield break;
        yield return "connections that were not made in this period, such as those of a monthly job, and the nodes' own connections to external addresses";
        if (Scenario.Changes.Values.Any(change => change.Kind.Role == KindRole.Workload))
            yield return "the new pods' code and configuration, whether they become ready, and on which nodes they run";
        if (!Scenario.Change.Drained.IsEmpty)
            yield return "where evicted pods would run, and whether a PodDisruptionBudget would hold up the drain";
        if (evaluation.Team is not null)
            yield return "whether other namespaces' policies select your pods by a version label";
    }
}
