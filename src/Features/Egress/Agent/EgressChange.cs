using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Egress.Agent;

/// <summary>An egress object as a node knows it.</summary>
/// <param name="Pods">Whom it selects.</param>
/// <param name="Since">Of two objects that select a pod, the earlier one counts.</param>
public sealed record EgressObject(EgressPath Way, PodScope Pods, DateTimeOffset Since);

/// <summary>What a node knows of the cluster.</summary>
/// <param name="Services">Addresses of Services, in order, which are not outside.</param>
public sealed record EgressObjects(ImmutableArray<EgressObject> All, ImmutableArray<IpAddress> Services);

/// <summary>Finds out what the cluster's egress objects mean for a node's pods.</summary>
internal static class EgressChange
{
    /// <summary>What has to be journalled to get from a state to the present one; it may be empty.</summary>
    /// <param name="pods">The pods that are attached.</param>
    /// <remarks>
    /// All that is known of the pods comes with the first object in one event: a pod that is in no event would be cut off. What was known of a pod holds
    /// while its labels are not known.
    /// </remarks>
    public static EgressChanged From(EgressState state, EgressObjects cluster, ImmutableArray<PodRef> pods, IPodLabels labels)
    {
        var objects = cluster.All;
        ImmutableArray<EgressPath> ways = [.. objects.Select(o => o.Way).Where(w => !w.Equals(state.Ways.GetValueOrDefault(w.Number)))];
        ImmutableArray<EgressNumber> removed = [.. state.Ways.Keys.Except(objects.Select(o => o.Way.Number))];
        // Without an object nobody asks for pods.
        ImmutableArray<PodEgress> judged =
            objects.IsEmpty ? [] : [.. pods.Select(p => Judge(p, objects, labels)).OfType<PodEgress>().Where(p => p != state.Of(p.Pod))];
        var present = objects.IsEmpty ? [] : pods.Select(p => p.ToString()).ToHashSet(StringComparer.Ordinal);
        ImmutableArray<string> freed = [.. state.Pods.Keys.Where(p => !present.Contains(p))];
        ImmutableArray<IpAddress> services = objects.IsEmpty ? [] : cluster.Services;
        return new EgressChanged(Because(ways, removed, state, judged, freed), ways, removed, judged, freed)
        {
            Services = services.SequenceEqual(state.Services) ? null : services,
        };
    }

    /// <returns>Null while the labels are not known.</returns>
    public static PodEgress? Judge(PodRef pod, ImmutableArray<EgressObject> objects, IPodLabels labels) =>
        labels.Of(pod) is not { } known ? null : new PodEgress(pod, objects.Where(o => o.Pods.Matches(pod.Namespace, known.Namespace, known.Pod))
            .OrderBy(o => o.Since).ThenBy(o => o.Way.Number).Select(o => (EgressNumber?)o.Way.Number).FirstOrDefault());

    private static string Because(ImmutableArray<EgressPath> ways, ImmutableArray<EgressNumber> removed, EgressState state, ImmutableArray<PodEgress> pods,
        ImmutableArray<string> freed) => ways is [var way, ..] ? $"EgressAddress {way.Name} changed"
        : removed is [var gone, ..] ? $"EgressAddress {state.Ways[gone].Name} was deleted"
        : pods is [var pod, ..] ? $"Pod {pod.Pod} changed"
        : freed is [var first, ..] ? $"Pod {first} is gone"
        : "Services have other addresses";
}

/// <summary>Knows the labels of this node's pods. Used on the event loop.</summary>
internal interface IPodLabels
{
    /// <summary>The labels of exactly this pod and of its namespace, as selectors see them; null while they are not known.</summary>
    (ImmutableSortedDictionary<string, string> Pod, ImmutableSortedDictionary<string, string> Namespace)? Of(PodRef pod);
}
