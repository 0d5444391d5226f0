using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>An EgressAddress object as a node knows it.</summary>
/// <param name="Pods">The pods that it selects.</param>
/// <param name="Since">If two objects select a pod, the older one wins.</param>
public sealed record EgressObject(EgressPath Path, PodScope Pods, DateTimeOffset Since);

/// <summary>The cluster's egress objects and LoadBalancer IPs, as known to a node.</summary>
/// <param name="Services">The LoadBalancer IPs, sorted. They are not external destinations.</param>
public sealed record EgressObjects(ImmutableArray<EgressObject> All, ImmutableArray<IpAddress> Services);

/// <summary>Evaluates the cluster's egress objects for a node's pods.</summary>
internal static class EgressEvaluator
{
    /// <summary>The event that brings a state up to date; it may be empty.</summary>
    /// <param name="pods">The pods that are attached.</param>
    /// <remarks>
    /// The first object and the results for all pods are recorded in one event: once an object exists, the flows drop the egress traffic of a pod without a
    /// result. A pod keeps its previous result while its labels are unknown.
    /// </remarks>
    public static EgressChanged ComputeChange(EgressState state, EgressObjects cluster, ImmutableArray<PodRef> pods, IPodLabels labels)
    {
        var objects = cluster.All;
        ImmutableArray<EgressPath> paths = [.. objects.Select(o => o.Path).Where(p => !p.Equals(state.Paths.GetValueOrDefault(p.Number)))];
        ImmutableArray<EgressNumber> removed = [.. state.Paths.Keys.Except(objects.Select(o => o.Path.Number))];
        // Without an egress object, no pod needs to be evaluated.
        ImmutableArray<PodEgress> evaluated = objects.IsEmpty ? [] :
        [
            .. pods.Select(p => Evaluate(p, objects, labels) ?? state.FindPod(p)).OfType<PodEgress>()
                .GroupBy(p => p.Key).Select(sameName => MergeByName(sameName, state))
                .Where(entry => entry != state.Pods.GetValueOrDefault(entry.Key)),
        ];
        var present = objects.IsEmpty ? [] : pods.Select(p => p.ToString()).ToHashSet(StringComparer.Ordinal);
        ImmutableArray<string> removedPods = [.. state.Pods.Keys.Where(p => !present.Contains(p))];
        ImmutableArray<IpAddress> services = objects.IsEmpty ? [] : cluster.Services;
        return new EgressChanged(DescribeCause(paths, removed, state, evaluated, removedPods), paths, removed, evaluated, removedPods)
        {
            Services = services.SequenceEqual(state.Services) ? null : services,
        };
    }

    /// <returns>Null while the labels are not known.</returns>
    public static PodEgress? Evaluate(PodRef pod, ImmutableArray<EgressObject> objects, IPodLabels labels) =>
        labels.LabelsOf(pod) is not { } podLabels ? null
            : new PodEgress(pod, objects.Where(o => o.Pods.Matches(pod.Namespace, podLabels.Namespace, podLabels.Pod))
                .OrderBy(o => o.Since).ThenBy(o => o.Path.Number).Select(o => (EgressNumber?)o.Path.Number).FirstOrDefault());

    /// <summary>Merges all pods with the same name into one entry. Known pods keep their order, and a new pod comes first.</summary>
    private static PodEgress MergeByName(IGrouping<string, PodEgress> sameName, EgressState state)
    {
        var knownPods = state.Pods.GetValueOrDefault(sameName.Key)?.Flatten().Select(p => p.Pod).ToList() ?? [];
        return sameName.OrderByDescending(p => knownPods.IndexOf(p.Pod)).Aggregate((earlier, later) => later with { Predecessor = earlier });
    }

    private static string DescribeCause(ImmutableArray<EgressPath> paths, ImmutableArray<EgressNumber> removed, EgressState state,
        ImmutableArray<PodEgress> pods, ImmutableArray<string> removedPods) => paths is [var path, ..] ? $"EgressAddress {path.Name} changed"
        : removed is [var gone, ..] ? $"EgressAddress {state.Paths[gone].Name} was deleted"
        : pods is [var pod, ..] ? $"Pod {pod.Pod} changed"
        : removedPods is [var first, ..] ? $"Pod {first} is gone"
        : "the LoadBalancer IPs changed";
}

/// <summary>Provides the labels of this node's pods. Used on the event loop.</summary>
internal interface IPodLabels
{
    /// <summary>The labels of exactly this pod and of its namespace, as selectors see them; null while they are not known.</summary>
    (ImmutableSortedDictionary<string, string> Pod, ImmutableSortedDictionary<string, string> Namespace)? LabelsOf(PodRef pod);
}
