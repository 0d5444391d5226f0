using System.Collections.Immutable;
using Fabric.Diagnosis;
using Fabric.Messages;

namespace Fabric.WhatIf.Agent;

/// <summary>What a change does to one request.</summary>
/// <param name="Before">The leg as it is now.</param>
/// <param name="Leg">The leg as it would be.</param>
internal sealed record Prediction(Request Request, Effect Effect, Leg Before, Leg Leg, string Reason, string? Remedy = null)
{
    /// <summary>The Service that it depends on.</summary>
    public ObjectId? Service { get; init; } = Request.Frontend?.Service;

    /// <summary>Whether every new version of the workload causes it, so that its owner may want to accept it.</summary>
    public bool Recurs { get; init; }
}

/// <summary>Routes each request through the stages of a change, and reports the differences. Not thread-safe.</summary>
internal sealed class Predictor(Scenario scenario, Stages stages, ImmutableArray<Request> requests, TeamView? team)
{
    private readonly Router _router = new(stages.Now, scenario.Nodes, team?.Namespace);
    private readonly ServerChecks _servers = new(stages, scenario.Forecast, requests);
    private readonly PolicyDenials _denials = new(team);
    private readonly LikelySuccessors _successors = new(scenario, stages);

    /// <summary>The namespaces in which the rollout differs from the end state.</summary>
    private readonly HashSet<string> _rolling =
    [
        .. scenario.Changes.Values.Where(change => change.Kind.Role == KindRole.Workload).Select(change => change.Id.Namespace!),
        .. scenario.LivePods.Where(pod => !ReferenceEquals(scenario.Forecast.After(pod), pod)).Select(pod => pod.Namespace),
    ];

    public IEnumerable<Prediction> Predict(Request request)
    {
        Pod?[] clients = request.Client.Pod is null ? [null] : [.. request.Client.Pods];
        Pod?[] servers = request.Frontend is not null || request.Server.Pod is null ? [null] : [.. request.Server.Pods];
        var predictions =
            from client in clients
            let successors = client is null || request.Client.Unknown is not null || team?.IsHidden(client) == true ? [] : _successors.Of(client)
            from server in servers
            select successors.Length == 0 ? Predict(request, client, server) : PredictForSuccessors(request, client!, successors, server);
        return predictions.OfType<Prediction>();
    }

    private static bool Works(Leg leg) => leg.Failure is null;

    private Prediction? Predict(Request request, Pod? client, Pod? server)
    {
        var successor = client is null ? null : stages.After.VersionOf(client);
        var isScaledAway = server is not null && server.Workload == client?.Workload && stages.After.VersionOf(server) is null;
        if (client is not null && successor is null || isScaledAway)
            return null;
        var before = _router.Route(stages.Now, request, client, server, request.Domains);
        // An open connection outlives its Service's endpoints, but not a policy.
        if (request.Recorded.Open && request.Frontend is not null && request.Flow.HasEndpoint && before.TrueForAll(leg => leg.Server is null))
            return Predict(request with { Frontend = null }, client, request.Server.Pods.FirstOrDefault());
        var after = _router.Route(stages.After, request, successor, server, request.Domains);
        if ((request.Client.Unknown ?? request.Server.Unknown) is { } unknown && (request.Frontend is null || request.Client.Unknown is not null))
            return CompareUnknown(request, before, after, unknown);
        if (!before.Exists(Works))
            return null;

        var lasting = Compare(request, server, before, stages.After, after);
        if (lasting is { Effect: Effect.Break })
            return lasting;
        if (CompareAsHook(request, server, before, successor) is { } early)
            return early;
        var transient = RolloutsOf(request, client, successor, server)
            .Select(mix => Compare(request, server, before, mix.State, _router.Route(mix.State, request, mix.Client, server, request.Domains)))
            .OfType<Prediction>().MinBy(prediction => prediction.Effect);
        if (transient is not null && (lasting is null || transient.Effect == Effect.Break))
            return RolloutAdvice.Of(transient, scenario.Forecast);
        return lasting ?? _denials.CompareEachName(request, before, RouteByNames, stages)
            ?? team?.FindUnchecked(request, before.Find(Works)!, after, scenario) ?? CompareSources(request, before, after);

        List<Leg> RouteByNames(ClusterState state, ImmutableArray<string> names) =>
            _router.Route(state, request, state == stages.Now ? client : successor, server, names);
    }

    /// <summary>A hook that precedes the change has its new labels, but meets the old policies and Services.</summary>
    private Prediction? CompareAsHook(Request request, Pod? server, List<Leg> before, Pod? client)
    {
        if (client is null || !scenario.RunsFirst(client))
            return null;
        var state = stages.Hooks.Value;
        return Compare(request, server, before, state, _router.Route(state, request, client, server, request.Domains)) is { } failed
            ? RolloutAdvice.OfHook(failed) : null;
    }

    /// <summary>Only a guess links the client to these workloads, so their failures are undecided.</summary>
    private Prediction? PredictForSuccessors(Request request, Pod client, Pod[] successors, Pod? server)
    {
        var before = _router.Route(stages.Now, request, client, server, request.Domains);
        foreach (var successor in before.Exists(Works) && server?.Workload != client.Workload ? successors : [])
        {
            var after = _router.Route(stages.After, request, successor, server, request.Domains);
            if ((Compare(request, server, before, stages.After, after) ?? CompareAsHook(request, server, before, successor)) is { } failed)
                return failed with { Effect = Effect.Undecided, Reason = $"if {successor.Workload} replaces it, {failed.Reason}" };
        }
        return null;
    }

    /// <summary>The combinations of old and new pods that meet during the rollout. Either side may be replaced first.</summary>
    private IEnumerable<(ClusterState State, Pod? Client)> RolloutsOf(Request request, Pod? client, Pod? successor, Pod? server)
    {
        var old = client is null ? null : stages.Rollout.VersionOf(client);
        var hasOldClient = old is { Origin: PodOrigin.Live } && !ReferenceEquals(old, successor);
        // Replacing a pod always ends the connections to its own address.
        var hasOldServers = request.Frontend is { } frontend ? _rolling.Contains(frontend.Service.Namespace!)
            : server is not null && stages.Rollout.VersionOf(server) is { } oldServer && !ReferenceEquals(oldServer, stages.After.VersionOf(server));
        if (hasOldServers && hasOldClient)
            yield return (stages.Rollout, old);
        if (hasOldServers)
            yield return (stages.Rollout, successor);
        if (hasOldClient)
            yield return (stages.After, old);
    }

    /// <returns>The most certain failure that is new; null if there is none.</returns>
    private Prediction? Compare(Request request, Pod? server, List<Leg> before, ClusterState state, List<Leg> legs)
    {
        var working = before.FindAll(Works);
        var failed = legs.Select(leg => leg.Failure is null ? leg with { Failure = _servers.Check(request, leg, before) } : leg)
            .Where(leg => leg.Failure is not null && IsNewFailure(leg, before, legs))
            .OrderByDescending(leg => leg.Failure!.IsCertain).FirstOrDefault();
        if (failed is null)
        {
            return _servers.FindLostName(state, request, server) is var (lost, service)
                ? Predict(request, working[0], legs[0] with { Failure = lost }) with { Service = service } : null;
        }
        var failure = failed.Failure!.Denial is null ? failed.Failure : _denials.Explain(request, failed, state.Policies.Evaluator);
        if (failed.Server?.Pod is { } pod && failure.Denial is not null && legs.Exists(Works))
            failure = failure with { Reason = $"{failure.Reason}, for the endpoints of {team?.NameOf(pod) ?? pod.Workload}" };
        if (working.TrueForAll(old => _servers.MayFailAlready(request, old)))
        {
            var port = new PortRange(request.Flow.Protocol, working[0].Port);
            failure = failure with { IsCertain = false, Reason = $"{failure.Reason}; it may fail already, because its Service now forwards to {port}" };
        }
        return Predict(request, working.Find(old => old.Key == failed.Key) ?? working[0], failed with { Failure = failure });
    }

    /// <summary>Some pods of a workload may fail already, as on a node where their policy is over budget. It is new if the others follow.</summary>
    private static bool IsNewFailure(Leg leg, List<Leg> before, List<Leg> after)
    {
        var earlier = before.FindAll(old => old.Key == leg.Key);
        return earlier.TrueForAll(Works) || earlier.Exists(Works) && !after.Exists(other => other.Key == leg.Key && Works(other));
    }

    private static Prediction Predict(Request request, Leg before, Leg leg)
    {
        var failure = leg.Failure!;
        return new Prediction(request, failure.IsCertain && !request.IsAssumed ? Effect.Break : Effect.Undecided, before, leg, failure.Reason, failure.Remedy);
    }

    /// <summary>The request was allowed when it was recorded, by rules that may not match the stand-in for its unknown end.</summary>
    private Prediction? CompareUnknown(Request request, List<Leg> before, List<Leg> after, string unknown)
    {
        if (after.Find(leg => !Works(leg)) is not { Failure: { } failure } failed)
            return null;
        if (failure is { Denial: null, Cause: not Cause.SourceRange })
            return before.Exists(leg => leg.Server is not null) ? Predict(request, before[0], failed) : null;
        if (!before.Exists(Works) && HasSameRules(request, failure, before))
            return null;
        var reason = $"{unknown}, and {team?.ReasonOf(failure) ?? failure.Reason}";
        return new Prediction(request, Effect.Undecided, before[0], failed, reason, "check by hand that the new rules allow it");
    }

    /// <summary>Whether the source ranges or the policies that refuse a client are the same as now.</summary>
    private bool HasSameRules(Request request, Failure failure, List<Leg> before)
    {
        if (failure.Denial is not { } denial)
        {
            var service = request.Frontend!.Service;
            return (scenario.Now.Services[service].SourceRanges ?? []).SequenceEqual(scenario.Proposed.Services[service].SourceRanges ?? []);
        }
        var rules = stages.After.Policies.Compiled.Fingerprint(denial.Pod, denial.Direction);
        return before.Select(leg => leg.Failure?.Denial)
            .Any(old => old?.Direction == denial.Direction && stages.Now.Policies.Compiled.Fingerprint(old.Pod, old.Direction) == rules);
    }

    private Prediction? CompareSources(Request request, List<Leg> before, List<Leg> after)
    {
        if (before.Find(Works) is not { Server: { } oldServer } old || after.Find(Works) is not { Server: { } server } leg || request.IsAssumed)
            return null;
        var from = SourceAddresses.Describe(scenario.Now, scenario.Nodes, request, old.Client, oldServer);
        var to = SourceAddresses.Describe(scenario.Proposed, scenario.Nodes, request, leg.Client, server);
        if (from == to || from is null || to is null)
            return null;
        var when = leg.Client.Pod is { HasMoved: true } ? ", once its pods are replaced" : "";
        var reason = $"the server would see {(team is null ? to : "another address")} instead of {from}{when}";
        return new Prediction(request, Effect.Source, old, leg, reason, "update the server's allow lists first");
    }
}
