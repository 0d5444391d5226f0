using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.FlowRecords;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>Limits a prediction to one namespace's objects, and to what its team (its namespace-scoped users) may see of their peers.</summary>
/// <param name="Since">The namespace's creation time.</param>
public sealed record TeamView(string Namespace, DateTimeOffset Since)
{
    /// <summary>Leaves the objects that are not the team's unevaluated. An EndpointSlice could probe which pod has an address.</summary>
    internal ProposedChange Restrict(ProposedChange change)
    {
        if (!change.Drained.IsEmpty)
            throw new WhatIfException($"a drain affects all namespaces, and you have rights in {Namespace} only: leave out --drain", "body", "");
        var foreign = change.Objects.Where(proposed => !Owns(proposed.Id))
            .Select(proposed => new OtherObject(proposed.Id, proposed.File, proposed.Manifest is null ? ObjectAction.Deleted : ObjectAction.Applied));
        return change with { Objects = change.Objects.RemoveAll(proposed => !Owns(proposed.Id)), Others = [.. change.Others, .. foreign] };

        bool Owns(ObjectId id) => id == new ObjectId(EvaluatedKind.Namespace, null, Namespace)
            || id.Namespace == Namespace && EvaluatedKind.Named(id.Kind) is { IsNamespaced: true, Role: not KindRole.EndpointSlice };
    }

    /// <summary>Keeps the team's own connections, without those of an earlier namespace with the same name, and hides the agents' error messages.</summary>
    internal NodeRequests Restrict(NodeRequests node) => node with
    {
        Since = node.Since < Since ? Since : node.Since,
        Fault = node.Fault is null ? null : TeamScope.HiddenError,
        Pods = node.Pods.RemoveAll(pod => pod.Namespace == Namespace && (pod.First < Since || pod.Created < Since)),
        Requests =
        [
            // The names that a client has resolved are its own team's business.
            .. node.Requests
                .Where(request => request.Last >= Since && !IsOfEarlierNamespace(request.Flow.Source) && !IsOfEarlierNamespace(request.Flow.Target))
                .Select(request => request.Flow.Source.Namespace == Namespace ? request : request with { Domains = null, QueriedNames = null }),
        ],
    };

    internal bool Includes(Request request) =>
        request.Client.Pod?.Namespace == Namespace || request.Server.Pod?.Namespace == Namespace || request.Frontend?.Service.Namespace == Namespace;

    internal bool IsHidden(Pod pod) => pod.Namespace != Namespace;

    /// <summary>A hidden pod's workload as its name shows it, which is all that the team's flow records have.</summary>
    internal string NameOf(Pod pod) => IsHidden(pod) ? $"{pod.Namespace}/{Workloads.FromPodName(pod.Info.Name)}" : pod.Workload;

    /// <returns>Null unless another namespace's pod denies the connection.</returns>
    internal Failure? Hide(Failure failure) => failure.Denial?.Pod.Namespace is not { } ns || ns == Namespace ? null : failure with
    {
        Reason = TeamFlows.DenialReason(ns), Remedy = $"keep the labels and ports of your pods, or ask the team of namespace {ns} to allow the new ones",
    };

    internal string ReasonOf(Failure failure) => (Hide(failure) ?? failure).Reason;

    /// <summary>The ingress policies of other namespaces are not evaluated, so a connection from relabelled pods to them is undecided.</summary>
    internal Prediction? FindUnchecked(Request request, Leg before, List<Leg> after, Scenario scenario)
    {
        if (before.Client.Pod is not { } old || IsHidden(old) || after.Find(leg => leg.Server?.PolicyPod is { } pod && IsHidden(pod)) is not { } foreign)
            return null;
        var hasSameLabels = StableLabels(old.Labels).SequenceEqual(StableLabels(foreign.Client.Pod!.Labels))
            && StableLabels(scenario.Now.LabelsOf(Namespace)).SequenceEqual(StableLabels(scenario.Proposed.LabelsOf(Namespace)));
        if (hasSameLabels || request.IsAssumed)
            return null;
        var reason = $"the client's labels change, and the policies of namespace {foreign.Server!.Value.Pod!.Namespace} are not evaluated for you";
        return new Prediction(request, Effect.Undecided, before, foreign, reason, "ask a user with rights in all namespaces to run this");
    }

    private bool IsOfEarlierNamespace(TrafficEnd end) => end.Namespace == Namespace && end.Created < Since;

    private static IEnumerable<KeyValuePair<string, string>> StableLabels(ImmutableSortedDictionary<string, string> labels) =>
        labels.Where(label => !Workloads.IsVersionLabel(label.Key));
}
