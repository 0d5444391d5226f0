using System.Collections.Immutable;
using Fabric.IpPools;
using Fabric.Policy;

namespace Fabric.WhatIf.Agent;

/// <summary>What a change does to each pod. A pod's successor is assumed to run on the same node, unless that is drained.</summary>
internal sealed class PodForecast
{
    private readonly (ObjectSet Now, ObjectSet Proposed) _objects;
    private readonly PodFactory _factory;
    private readonly ClusterNodes _nodes;
    private readonly Dictionary<ObjectId, WorkloadChange> _workloads;
    private readonly HashSet<string> _deletedNamespaces, _drained;
    private readonly Dictionary<Pod, Pod?> _successors = new(ReferenceEqualityComparer.Instance);

    /// <summary>The added workloads, by the labels that identify them. One that has those of a deleted workload is its renamed successor.</summary>
    private readonly ILookup<(string?, string?), WorkloadChange> _added;

    public PodForecast(
        ImmutableArray<AppliedObject> changes, IEnumerable<string> drained, ObjectSet now, ObjectSet proposed, PodFactory factory, ClusterNodes nodes)
    {
        (_objects, _factory, _nodes, _drained) = ((now, proposed), factory, nodes, [.. drained]);
        _workloads = changes.Where(change => change.Kind.Role == KindRole.Workload).ToDictionary(change => change.Id, change => new WorkloadChange(change));
        _deletedNamespaces = [.. changes.Where(change => change is { Kind.Role: KindRole.Namespace, After: null }).Select(change => change.Id.Name)];
        _added = _workloads.Values.Where(change => change is { Before: null, After: not null } && change.Object.Kind.Name is not EvaluatedKind.Job)
            .ToLookup(change => (change.Object.Id.Namespace, IdentityOf(change.After!.Template?.Metadata?.Labels)));
    }

    /// <summary>Why the new pods of a workload would get no address.</summary>
    public SortedDictionary<string, (Pod Pod, string Reason)> Refusals { get; } = new(StringComparer.Ordinal);

    /// <summary>The pod while the objects are applied and its successor is not ready; null if it is deleted at once.</summary>
    public Pod? During(Pod pod)
    {
        var change = ChangeOf(pod);
        return IsRemoved(pod, change) || IsEvicted(pod) ? null : change?.Object.Kind.Name == EvaluatedKind.Pod ? After(pod) : pod;
    }

    /// <summary>Whether all pods of its workload stop before a new one starts.</summary>
    /// <remarks>A workload's selector is immutable, so it can only get a new one by being deleted and created again.</remarks>
    public bool HasDowntime(Pod pod) => ChangeOf(pod) is { After: { } spec, HasNewTemplate: true } change && (change.HasNewSelector
        || spec.Strategy?.MayStopAll(spec.Replicas ?? 1) == true || change.Object.Kind.Name == EvaluatedKind.StatefulSet && spec.Replicas == 1);

    public bool HasNewSelector(Pod pod) => ChangeOf(pod)?.HasNewSelector == true;

    /// <summary>The pod that takes its place; itself if nothing about it changes, and null if none does.</summary>
    public Pod? After(Pod pod)
    {
        if (!_successors.TryGetValue(pod, out var successor))
            _successors[pod] = successor = Replace(pod) is { } replaced ? WithPool(pod, replaced) : null;
        return successor;
    }

    /// <summary>The pods of the added and scaled-up workloads that succeed no other pod.</summary>
    public IEnumerable<Pod> NewPods(IEnumerable<Pod> live)
    {
        var running = live.Select(pod => After(pod)?.Owner).OfType<ObjectId>().ToHashSet();
        return from change in _workloads.Values
               where change is { Object.IsChanged: true, After: { Template: not null, Replicas: not 0 } } && !running.Contains(change.Object.Id)
               where !_deletedNamespaces.Contains(change.Object.Id.Namespace!)
               select _factory.FromTemplate(change.Object.Id, change.After!.Template!, PodOrigin.New);
    }

    /// <summary>The pods that scaled-up and added workloads get beyond their present ones and <see cref="NewPods"/>.</summary>
    /// <param name="max">The limit for each workload.</param>
    public IEnumerable<Pod> FurtherReplicas(IEnumerable<Pod> live, int max)
    {
        var running = live.Select(pod => After(pod)?.Owner).OfType<ObjectId>().CountBy(owner => owner).ToDictionary();
        return from change in _workloads.Values
               where change.After is { Template: not null, Replicas: { } replicas } && replicas != change.Before?.Replicas
               where !_deletedNamespaces.Contains(change.Object.Id.Namespace!)
               let count = Math.Clamp(change.After!.Replicas!.Value - running.GetValueOrDefault(change.Object.Id, 1), 0, max)
               from pod in Enumerable.Repeat(_factory.FromTemplate(change.Object.Id, change.After!.Template!, PodOrigin.New), count)
               select pod;
    }

    public bool IsEvicted(Pod pod) => pod is { Node: { } node, ControllerKind: not (EvaluatedKind.DaemonSet or "Node") } && _drained.Contains(node);

    private static string? IdentityOf(IReadOnlyDictionary<string, string>? labels) => labels is null ? null : Workloads.SelectorOf(labels);

    private WorkloadChange? ChangeOf(Pod pod) =>
        pod.Owner is { } owner && _workloads.GetValueOrDefault(owner) is { Object.IsChanged: true } change ? change : null;

    private bool IsRemoved(Pod pod, WorkloadChange? change)
    {
        if (_deletedNamespaces.Contains(pod.Namespace) || change is { After: null })
            return true;
        if (change?.After?.Replicas is not { } replicas || replicas == change.Before?.Replicas)
            return false;
        var isStateful = change.Object.Kind.Name == EvaluatedKind.StatefulSet;
        return replicas == 0 || isStateful && int.TryParse(pod.Info.Name.AsSpan(pod.Info.Name.LastIndexOf('-') + 1), out var ordinal) && ordinal >= replicas;
    }

    private Pod? Replace(Pod pod)
    {
        var change = ChangeOf(pod);
        var (old, successor) = (change?.Before?.Template, pod);
        if (change is { After: null } && IdentityOf(pod.Labels) is { } identity && _added[(pod.Namespace, identity)].FirstOrDefault() is { } renamed)
        {
            change = renamed;
            successor = pod with { Owner = renamed.Object.Id, Workload = renamed.Object.Id.Key(), ControllerKind = renamed.Object.Id.Kind };
        }
        // A drain deletes a pod without a controller for good. One that is gone already may have had a controller that its record does not show.
        if (IsRemoved(pod, change) || IsEvicted(pod) && pod is { ControllerKind: null, Origin: PodOrigin.Live })
            return null;
        if (change is { HasNewTemplate: true, After.Template: { } template })
            successor = _factory.WithTemplate(successor, old, template) with { Origin = PodOrigin.New, IsReady = true };
        return IsEvicted(pod) ? successor with { Node = null, Origin = PodOrigin.New, IsReady = true } : successor;
    }

    /// <summary>Gives the successor example addresses if it would get them from another pool. That happens whenever the pod is next replaced.</summary>
    private Pod? WithPool(Pod pod, Pod successor)
    {
        if (successor.Info.IsHostNetwork || pod.Origin == PodOrigin.Unknown || _objects.Now.Pools.KeepsClaim(pod.Info, successor.Annotations))
            return successor;
        var (before, after) = (Choose(_objects.Now, pod), Choose(_objects.Proposed, successor));
        if (after.Refusal is { } refusal && before.Refusal is null)
        {
            Refusals[pod.Workload] = (pod, refusal);
            return successor;
        }
        if (before.Pool?.Name == after.Pool?.Name && (before.Pool?.Subnets ?? []).All(subnet => after.Pool!.Subnets.Contains(subnet)))
            return successor;
        var addresses = after.Pool is not { } pool ? _nodes.ExampleAddresses(successor.Node)
            : [.. pool.Subnets.DistinctBy(subnet => subnet.Cidr.IsV6).Select(subnet => ClusterNodes.ExampleIn(subnet.Cidr))];
        return successor with { Info = successor.Info with { Addresses = addresses }, HasMoved = true, Origin = PodOrigin.New };

        (IpPool? Pool, string? Refusal) Choose(ObjectSet objects, Pod version) =>
            objects.Pools.Choose(version.Info, version.Annotations, objects.LabelsOf(pod.Namespace), _nodes.LabelsOf(pod.Node));
    }

    private sealed record WorkloadChange(AppliedObject Object)
    {
        public WorkloadSpec? Before { get; } = Object.Before is { } json ? WorkloadManifest.Read(Object.Kind, json) : null;

        public WorkloadSpec? After { get; } = Object.After is { } json ? WorkloadManifest.Read(Object.Kind, json) : null;

        public bool HasNewSelector { get; } = Object.Fields.Any(changed => changed.Path.StartsWith("spec.selector", StringComparison.Ordinal));

        public bool HasNewTemplate { get; } = Object.Before is null || Object.Proposed.HasNewTemplate
            || Object.Fields.Any(changed => changed.Path.StartsWith(string.Join('.', Object.Kind.TemplatePath), StringComparison.Ordinal));
    }
}
