using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Words an evaluation by pod and address, for <c>fabric policy test</c>.</summary>
internal sealed class PolicyTestReport(Evaluation evaluation, NodeName node)
{
    private Scenario Scenario => evaluation.Scenario;

    public PolicyTestResult Build()
    {
        var (records, gaps) = (evaluation.Records, evaluation.Gaps);
        var policies = Scenario.Objects.Where(applied => applied.Kind.Role == KindRole.Policy).OrderBy(applied => applied.After is null).ToArray();
        var ordered = evaluation.Predictions.OrderByDescending(IsOpen).ThenByDescending(prediction => prediction.Request.Recorded.Last).ToArray();
        var answering = records.Nodes.Where(each => each.Fault is null || !each.Requests.IsEmpty).ToArray();
        var undecided = Listed(effect => effect == Effect.Undecided);
        return new PolicyTestResult(evaluation.At, node,
            [.. policies.Select(applied => new TestedPolicy(DefinitionOf(applied).Ref, applied.After is null, PodsOf(applied).Count()))],
            [.. answering.Select(each => each.Node).Order()], [.. gaps.Silent.Select(FailedAgentOf)],
            CountConnections(policies), records.Nodes.Sum(each => each.Omitted), answering.Length == 0 ? null : answering.Max(each => each.Since),
            Listed(effect => effect is Effect.Break or Effect.Rollout), Listed(effect => effect == Effect.Opened), [.. NoLongerIsolated(policies)])
        {
            Departed = records.Departed.IsEmpty ? null : records.Departed,
            Undecided = undecided.IsEmpty ? null : undecided,
            Incomplete = gaps.Incomplete is [_, ..] incomplete && gaps.MayBreak ? [.. incomplete.Select(FailedAgentOf)] : null,
        };

        ImmutableArray<TestedConnection> Listed(Func<Effect, bool> isWanted) =>
        [
            .. ordered.Where(prediction => isWanted(prediction.Effect)).Select(ConnectionOf)
                .DistinctBy(tested => (tested.Network, tested.Source, tested.SourceAddress, tested.Target, tested.TargetAddress, tested.Service)),
        ];
    }

    private static FailedAgent FailedAgentOf(MissingRecords missing) => new(missing.Node, missing.Reason);

    private static bool IsOpen(Prediction prediction) =>
        prediction.Request is { Recorded.Open: true, Client.Pod: not { Origin: PodOrigin.Gone }, Server.Pod: not { Origin: PodOrigin.Gone } };

    private PolicyDefinition DefinitionOf(AppliedObject policy) => Scenario.Proposed.Policies.GetValueOrDefault(policy.Id) ?? Scenario.Now.Policies[policy.Id];

    private IEnumerable<Pod> PodsOf(AppliedObject policy) => policy.After is null
        ? evaluation.Stages.Now.Pods.Where(pod => Scenario.Now.Selects(DefinitionOf(policy).Subject, pod))
        : evaluation.Stages.After.Pods.Where(pod => Scenario.Proposed.Selects(DefinitionOf(policy).Subject, pod));

    private bool IsSelected(AppliedObject[] policies, Pod? pod) => pod is not null && policies.Any(policy =>
        Scenario.Now.Selects(Scenario.Now.Policies.GetValueOrDefault(policy.Id)?.Subject, pod)
        || Scenario.Forecast.After(pod) is { } next && Scenario.Proposed.Selects(Scenario.Proposed.Policies.GetValueOrDefault(policy.Id)?.Subject, next));

    private int CountConnections(AppliedObject[] policies)
    {
        var isSelected = new Dictionary<string, bool>();
        return evaluation.Requests.Count(request => request.Client.Pods.Concat(request.Server.Pods)
            .Any(pod => isSelected.TryGetValue(pod.Variant, out var known) ? known : isSelected[pod.Variant] = IsSelected(policies, pod)));
    }

    private TestedConnection ConnectionOf(Prediction prediction)
    {
        var (request, flow) = (prediction.Request, prediction.Request.Flow);
        var failure = (prediction.Effect == Effect.Opened ? prediction.Before : prediction.Leg).Failure;
        var denial = failure is not null && evaluation.Team?.Hide(failure) is null ? failure.Denial : null;
        var (source, target) = ((Name: NameOf(request.Client), flow.Source.Address), (Name: NameOf(request.Server), flow.Target.Address, flow.Port));
        var reason = prediction.Effect != Effect.Opened ? prediction.Reason : $"now: {evaluation.Team?.ReasonOf(failure!) ?? failure!.Reason}";
        var targetName = target.Name ?? request.Domains.FirstOrDefault() ?? $"{target.Address}";
        var port = new ConnectionTuple(source.Address, target.Address, flow.Protocol, target.Port).Service;
        var policies = denial?.Rule is { } rule ? [rule.Policy] : denial?.IsolatingPolicies ?? [];
        return new TestedConnection(source.Name ?? $"{source.Address}", source.Address, targetName, target.Address, flow.Network, port,
            request.Recorded.First, request.Recorded.Last, IsOpen(prediction), reason, policies, denial?.Rule?.Part, prediction.Remedy);
    }

    /// <returns>Null unless it is a known pod.</returns>
    private string? NameOf(RecordedEnd end) => end.Pod switch
    {
        null or { Origin: PodOrigin.Unknown } => null,
        var pod when evaluation.Team?.IsHidden(pod) == true => evaluation.Team.NameOf(pod),
        var pod => $"{pod.Namespace}/{pod.Info.Name}{(pod.Origin == PodOrigin.Gone ? " (gone)" : "")}",
    };

    private IEnumerable<UnisolatedPod> NoLongerIsolated(AppliedObject[] policies) =>
        from pod in Scenario.LivePods.Where(pod => IsSelected(policies, pod)).OrderBy(pod => $"{pod.Namespace}/{pod.Info.Name}", StringComparer.Ordinal)
        let successor = Scenario.Forecast.After(pod)
        from network in successor is null ? [] : Scenario.Live.Attachments.Values.Prepend(null).Distinct()
        let before = evaluation.Stages.Now.Policies.Compiled.Of(pod, network)
        let after = evaluation.Stages.After.Policies.Compiled.Of(successor, network)
        from direction in new[] { PolicyDirection.Ingress, PolicyDirection.Egress }
        where direction == PolicyDirection.Ingress
            ? before is { IsIngressIsolated: true } && after is not { IsIngressIsolated: true }
            : before is { IsEgressIsolated: true } && after is not { IsEgressIsolated: true }
        select new UnisolatedPod(PodPolicies.KeyOf(pod.Namespace, pod.Info.Name, network), direction);
}
