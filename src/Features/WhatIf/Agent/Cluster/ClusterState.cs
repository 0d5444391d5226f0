using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.WhatIf.Agent;

/// <summary>One end of a connection.</summary>
/// <param name="Pod">Null unless it is a pod. No policy applies to a hostNetwork pod, which has its node's address.</param>
/// <param name="Node">The pod's node, or the node itself; null for an external address, and if it is not known.</param>
internal readonly record struct End(IpAddress Address, Pod? Pod = null, string? Node = null)
{
    /// <summary>The pod that policies see.</summary>
    public Pod? PolicyPod => Pod is { Info.IsHostNetwork: false } ? Pod : null;

    /// <summary>The topology hints of a Service's endpoint; null if it has none, or they are not known.</summary>
    public TopologyHints? Hints { get; init; }

    public bool IsSamePod(End other) => Pod is not null && (Pod.Namespace, Pod.Info.Name) == (other.Pod?.Namespace, other.Pod?.Info.Name);
}

/// <summary>Endpoints of a Service that differ only in their address and node.</summary>
internal sealed class EndpointGroup(End[] ends, ushort port)
{
    private ILookup<string?, End>? _byNode;

    public ushort Port => port;

    public End[] Ends { get; } = ends;

    /// <summary>Whether the scheduler has chosen the nodes of all its pods.</summary>
    public bool IsPlaced { get; } = Array.TrueForAll(ends, end => end.Pod is null || end.Node is not null);

    /// <summary>For each set of hinted zones, endpoints on up to two nodes, so that one is not on the entry node.</summary>
    public End[] ZoneSamples => field ??=
        [.. Ends.GroupBy(end => end.Hints is { } hints ? hints with { Nodes = [] } : null).SelectMany(zone => zone.DistinctBy(end => end.Node).Take(2))];

    public IEnumerable<End> On(string? node) => (_byNode ??= Ends.ToLookup(end => end.Node))[node];
}

/// <summary>The cluster at one stage of a change: a version of its objects, with the pods that serve then.</summary>
internal sealed class ClusterState
{
    private readonly ILookup<string, Pod> _pods, _dormant;
    private readonly ILookup<(string, string, string), Pod> _byLabel;
    private readonly Dictionary<IpAddress, Pod> _byAddress = [];
    private readonly Dictionary<(ObjectId, PortRange, bool IsV6, bool IncludesDormant), ImmutableArray<EndpointGroup>> _endpoints = [];
    private readonly ClusterNodes _nodes;

    /// <param name="versionOf">What a pod of today is at this stage; null if it is gone.</param>
    /// <param name="serving">The pods that can be endpoints.</param>
    /// <param name="dormant">Those of the workloads that are scaled to zero, which an autoscaler may start.</param>
    public ClusterState(
        ObjectSet objects, CompiledPolicies policies, Func<Pod, Pod?> versionOf, IEnumerable<Pod> serving, IEnumerable<Pod> dormant, ClusterNodes nodes)
    {
        (Objects, VersionOf, _nodes) = (objects, versionOf, nodes);
        (_pods, _dormant) = (serving.ToLookup(pod => pod.Namespace), dormant.ToLookup(pod => pod.Namespace));
        _byLabel = Pods.SelectMany(pod => pod.Labels, (pod, label) => (Key: (pod.Namespace, label.Key, label.Value), pod)).ToLookup(e => e.Key, e => e.pod);
        foreach (var pod in Pods)
        {
            foreach (var address in pod.Info.Addresses)
                _byAddress.TryAdd(address, pod);
        }
        Policies = new StatePolicies(policies, objects, _byAddress.GetValueOrDefault);
    }

    public ObjectSet Objects { get; }

    public Func<Pod, Pod?> VersionOf { get; }

    public StatePolicies Policies { get; }

    public IEnumerable<Pod> Pods => _pods.SelectMany(pods => pods);

    public IEnumerable<Pod> SelectedBy(Service service) => service.Selector is not { } selector ? []
        : selector.Select(label => _byLabel[(service.Id.Namespace!, label.Key, label.Value)]).MinBy(pods => pods.Count())!.Where(service.Selects);

    public ImmutableArray<EndpointGroup> EndpointsOf(Service service, ServicePort port, bool isV6, bool includesDormant = false)
    {
        var key = (service.Id, Service.NumberOf(port), isV6, includesDormant);
        if (_endpoints.TryGetValue(key, out var known))
            return known;
        var pods = SelectedBy(service).Concat(includesDormant ? _dormant[service.Id.Namespace!].Where(service.Selects) : []);
        var endpoints = service.Selector is null ? ManualEndpoints(service, port, isV6) :
            from pod in pods
            let number = Service.TargetPortOf(port, pod)
            let address = pod.Info.IsHostNetwork ? _nodes.AddressOf(pod.Node, isV6) : pod.AddressOf(isV6)
            where number is not null && address is not null
            select (End: new End(address.Value, pod, pod.Node) { Hints = service.HintsOf(pod, address.Value, _nodes) }, Port: number.Value);
        return _endpoints[key] =
        [
            .. endpoints.GroupBy(
                e => (e.End.Pod?.Workload, e.End.Pod is { } pod ? Policies.Compiled.KeyOf(pod) : ($"{e.End.Address}", ""), e.End.Pod?.HasMoved, e.Port),
                (group, same) => new EndpointGroup([.. same.Select(e => e.End)], group.Port)),
        ];
    }

    private IEnumerable<(End End, ushort Port)> ManualEndpoints(Service service, ServicePort port, bool isV6) =>
        from entry in service.Slices
        from target in entry.Slice.Ports ?? []
        where (target.Name ?? "") == (port.Name ?? "") && Service.NumberOf(target).Protocol == Service.NumberOf(port).Protocol
        from endpoint in entry.Slice.Endpoints ?? []
        let address = IpAddress.ParseOrNull(endpoint.Addresses?.FirstOrDefault())
        where address?.IsV6 == isV6
        let pod = _byAddress.GetValueOrDefault(address.Value)
        // An address in the pod network without a pod does not answer.
        where pod is not null || !_nodes.IsPodAddress(address.Value)
        let end = new End(address.Value, pod, pod?.Node ?? _nodes.OwnerOf(address.Value)) { Hints = TopologyHints.Of(endpoint) }
        select (end, Service.NumberOf(target).First);
}
