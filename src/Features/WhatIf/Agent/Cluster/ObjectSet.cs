using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Egress.Agent;
using Fabric.IpPools.Agent;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.WhatIf.Agent;

/// <summary>One version of the cluster's objects, without workloads and pods.</summary>
internal sealed class ObjectSet
{
    private readonly Dictionary<string, ImmutableSortedDictionary<string, string>> _namespaces = [];

    /// <param name="enforced">The policies that count as enforced even in audit mode.</param>
    /// <param name="parsed">The policies that another version has parsed already, which this one adds to.</param>
    public ObjectSet(IReadOnlyDictionary<ObjectId, JsonElement> objects, IReadOnlySet<ObjectId> enforced, Dictionary<ObjectId, PolicyDefinition> parsed,
        IReadOnlyDictionary<(ObjectId, IpAddress), TopologyHints> assignedHints)
    {
        var byRole = objects.ToLookup(entry => EvaluatedKind.Named(entry.Key.Kind)!.Role);
        var audited = new HashSet<string?>();
        foreach (var (id, json) in byRole[KindRole.Namespace])
        {
            var metadata = json.Deserialize(NamespaceObject.Resource.Json)!.Metadata;
            _namespaces[id.Name] = NamespaceLabels.Of(id.Name, metadata.Labels?.WithComparers(StringComparer.Ordinal));
            if (PolicyReader.IsAudited(metadata).IsAudited)
                audited.Add(id.Name);
        }
        foreach (var (id, json) in byRole[KindRole.Policy])
        {
            var policy = parsed.GetValueOrDefault(id) ?? (parsed[id] = PolicyManifest.Read(json, id.Namespace ?? "")!);
            Policies[id] = policy with { IsAudited = !enforced.Contains(id) && (policy.IsAudited || audited.Contains(id.Namespace)) };
        }
        var slices = byRole[KindRole.EndpointSlice].Select(entry => (entry.Key, Slice: entry.Value.Deserialize(EndpointSliceObject.Resource.Json)!))
            .ToLookup(entry => (entry.Key.Namespace, entry.Slice.Metadata.Labels?.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel)));
        foreach (var (id, json) in byRole[KindRole.Service])
            Services[id] = new Service(id, json.Deserialize(ServiceObject.Resource.Json)!, [.. slices[(id.Namespace, id.Name)]], assignedHints);
        Egresses = EgressPreview.ByPrecedence(byRole[KindRole.EgressAddress].Select(entry => entry.Value.Deserialize(EgressAddressObject.Resource.Json)!));
        Pools = new PoolPreview(byRole[KindRole.Pool].Select(entry => entry.Value.Deserialize(PodIPPoolObject.Resource.Json)!));
    }

    public static ObjectId ApiService { get; } = new(EvaluatedKind.Service, ApiServerService.Namespace, ApiServerService.Name);

    public IEnumerable<IpAddress> ApiServers =>
        (Services.GetValueOrDefault(ApiService)?.Slices ?? []).SelectMany(entry => ApiServerService.AddressesOf(entry.Slice));

    public IReadOnlyDictionary<string, ImmutableSortedDictionary<string, string>> Namespaces => _namespaces;

    public Dictionary<ObjectId, PolicyDefinition> Policies { get; } = [];

    public Dictionary<ObjectId, Service> Services { get; } = [];

    /// <summary>The first that selects a pod applies.</summary>
    public ImmutableArray<EgressPreview> Egresses { get; }

    public PoolPreview Pools { get; }

    /// <summary>The pod scopes of all policies' subjects and peers.</summary>
    public IEnumerable<PodScope> PolicyScopes => Policies.Values
        .SelectMany(policy => policy.Rules.SelectMany(rule => rule.Peers?.Selectors ?? []).Select(peers => peers.Scope).Append(policy.Subject))
        .OfType<PodScope>();

    public ImmutableSortedDictionary<string, string> LabelsOf(string ns) => _namespaces.GetValueOrDefault(ns) ?? NamespaceLabels.Of(ns);

    public bool Selects(PodScope? scope, Pod pod) =>
        scope is not null && !pod.Info.IsHostNetwork && scope.Matches(pod.Namespace, LabelsOf(pod.Namespace), pod.Labels);
}
