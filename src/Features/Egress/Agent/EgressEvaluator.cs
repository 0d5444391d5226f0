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

/// <summary>Evaluates the cluster's egress objects for a node's pods. It remembers each pod's result, so that an ADD costs only its own pod.</summary>
internal sealed class EgressEvaluator(IPodLabels labels)
{
    private readonly Dictionary<PodRef, (object PodLabels, object NamespaceLabels, PodEgress Result)> _results = [];

    /// <summary>The objects whose selectors <see cref="_results"/> reflects.</summary>
    private ImmutableArray<EgressObject> _objects = [];

    /// <summary>The objects that the journal has, as far as this agent has written them.</summary>
    private ImmutableArray<EgressObject> _recorded;

    /// <summary>Reports that the change for these objects is in the journal.</summary>
    public void OnRecorded(ImmutableArray<EgressObject> objects) => _recorded = objects;

    /// <summary>The event that brings a state up to date; it may be empty.</summary>
    /// <param name="pods">The pods that are attached.</param>
    /// <remarks>
    /// The first object and the results for all pods are recorded in one event: once an object exists, the flows drop the egress traffic of a pod without a
    /// result. A pod keeps its previous result while its labels are unknown.
    /// </remarks>
    public EgressChanged ComputeChange(EgressState state, EgressObjects cluster, ImmutableArray<PodRef> pods)
    {
        var objects = cluster.All;
        var candidates = objects == _recorded ? [] : objects;
        ImmutableArray<EgressPath> paths = [.. candidates.Select(o => o.Path).Where(p => !p.Equals(state.Paths.GetValueOrDefault(p.Number)))];
        ImmutableArray<EgressNumber> removed = objects == _recorded ? [] : [.. state.Paths.Keys.Except(objects.Select(o => o.Path.Number))];
        // Without an egress object, no pod needs to be evaluated.
        ImmutableArray<PodEgress> evaluated = objects.IsEmpty ? [] :
        [
            .. pods.Select(p => Evaluate(p, objects) ?? state.FindPod(p)).OfType<PodEgress>()
                .GroupBy(p => p.Key).Select(sameName => MergeByName(sameName, state))
                .Where(entry => entry != state.Pods.GetValueOrDefault(entry.Key)),
        ];
        var present = objects.IsEmpty ? [] : pods.Select(p => p.ToString()).ToHashSet(StringComparer.Ordinal);
        ImmutableArray<string> removedPods = [.. state.Pods.Keys.Where(p => !present.Contains(p))];
        ImmutableArray<IpAddress> services = objects.IsEmpty ? [] : cluster.Services;
        var change = new EgressChanged("the LoadBalancer IPs changed", paths, removed, evaluated, removedPods)
        {
            Services = services == state.Services || services.SequenceEqual(state.Services) ? null : services,
        };
        return change.IsEmpty ? change : change.WithCauses([.. CausesOf(change, state, candidates)]);
    }

    /// <returns>Null while the labels are not known.</returns>
    public PodEgress? Evaluate(PodRef pod, ImmutableArray<EgressObject> objects)
    {
        if (labels.LabelsOf(pod) is not var (podLabels, namespaceLabels))
            return null;
        if (objects != _objects && !objects.Select(SelectionOf).SequenceEqual(_objects.Select(SelectionOf)))
            _results.Clear();
        _objects = objects;
        if (_results.TryGetValue(pod, out var known) && known.PodLabels == (object)podLabels && known.NamespaceLabels == (object)namespaceLabels)
            return known.Result;
        var result = new PodEgress(pod, objects.Where(o => o.Pods.Matches(pod.Namespace, namespaceLabels, podLabels))
            .OrderBy(o => o.Since).ThenBy(o => o.Path.Number).Select(o => (EgressNumber?)o.Path.Number).FirstOrDefault());
        _results[pod] = (podLabels, namespaceLabels, result);
        return result;
    }

    /// <summary>Forgets the results of all other pods.</summary>
    public void Retain(IEnumerable<PodRef> pods)
    {
        foreach (var gone in _results.Keys.Except(pods).ToList())
            _results.Remove(gone);
    }

    private static (EgressNumber, PodScope, DateTimeOffset) SelectionOf(EgressObject o) => (o.Path.Number, o.Pods, o.Since);

    /// <summary>Merges all pods with the same name into one entry. Known pods keep their order, and a new pod comes first.</summary>
    private static PodEgress MergeByName(IGrouping<string, PodEgress> sameName, EgressState state)
    {
        var knownPods = state.Pods.GetValueOrDefault(sameName.Key)?.Flatten().Select(p => p.Pod).ToList() ?? [];
        return sameName.OrderByDescending(p => knownPods.IndexOf(p.Pod)).Aggregate((earlier, later) => later with { Predecessor = earlier });
    }

    /// <summary>A pod's change is that of its new or previous EgressAddress if that has changed too, and otherwise its own.</summary>
    /// <param name="candidates">The objects that may have changed.</param>
    private IEnumerable<EgressChangeCause> CausesOf(EgressChanged change, EgressState state, ImmutableArray<EgressObject> candidates)
    {
        var reselected = _recorded.IsDefault || candidates.IsEmpty ? [] : candidates.ExceptBy(_recorded.Select(SelectionOf), SelectionOf);
        var reasons = change.Paths.Concat(reselected.Select(o => o.Path)).DistinctBy(path => path.Number)
            .Select(path => (path.Number, $"EgressAddress {path.Name} changed"))
            .Concat(change.RemovedPaths.Select(number => (number, $"EgressAddress {state.Paths[number].Name} was deleted"))).ToDictionary();
        // All pods get their entries together with the first object, and lose them with the last.
        var first = state.IsEmpty ? change.Paths.FirstOrDefault()?.Number : null;
        var last = change is { Paths: [], RemovedPaths: [.., var gone] } && change.RemovedPaths.Length == state.Paths.Count ? gone : (EgressNumber?)null;
        var pods = change.Pods.ToLookup(pod => IfChanged(pod.Number) ?? IfChanged(state.Pods.GetValueOrDefault(pod.Key)?.Number) ?? first, pod => pod.Key);
        var removedPods = change.RemovedPods.ToLookup(key => IfChanged(state.Pods[key].Number) ?? last);
        var withPaths = change.Paths.Select(path => path.Number).Concat(change.RemovedPaths).ToHashSet();
        return
        [
            .. reasons.Select(reason => new EgressChangeCause(reason.Value, reason.Key, [.. pods[reason.Key], .. removedPods[reason.Key]]))
                .Where(cause => !cause.Pods.IsEmpty || withPaths.Contains(cause.Number!.Value)),
            .. pods[null].Select(key => new EgressChangeCause($"Pod {key} changed", null, [key])),
            .. removedPods[null].Select(key => new EgressChangeCause($"Pod {key} is gone", null, [key])),
        ];

        EgressNumber? IfChanged(EgressNumber? number) => number is { } known && reasons.ContainsKey(known) ? known : null;
    }
}

/// <summary>Provides the labels of this node's pods. Used on the event loop.</summary>
internal interface IPodLabels
{
    /// <summary>The labels of exactly this pod and of its namespace, as selectors see them; null while they are not known.</summary>
    (ImmutableSortedDictionary<string, string> Pod, ImmutableSortedDictionary<string, string> Namespace)? LabelsOf(PodRef pod);
}
