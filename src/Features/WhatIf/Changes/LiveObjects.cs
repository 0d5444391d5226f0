using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.Policy;
using Fabric.Services;

namespace Fabric.WhatIf;

/// <summary>The cluster's objects of the evaluated kinds, pruned as manifests are. Pods are read separately, because they are many.</summary>
public sealed class LiveObjects
{
    public const int PageSize = 500;

    private const string LastAppliedAnnotation = "kubectl.kubernetes.io/last-applied-configuration";

    /// <summary>The endpoints of a Service with a selector are derived from the pods.</summary>
    private static readonly ObjectQuery s_manualSlices = new(LabelSelector: "endpointslice.kubernetes.io/managed-by!=endpointslice-controller.k8s.io");

    private readonly HashSet<ObjectId> _automaticallyHinted = [];

    internal LiveObjects()
    {
    }

    public Dictionary<ObjectId, JsonElement> Objects { get; } = [];

    /// <summary>What kubectl apply has last applied to the objects that the change names.</summary>
    public Dictionary<ObjectId, JsonElement> LastApplied { get; } = [];

    /// <summary>The kinds whose objects are all known. The others are not listed, or the agent's role does not permit it.</summary>
    public HashSet<string> ListedKinds { get; } = [];

    /// <summary>The virtual networks of the NetworkAttachmentDefinitions, by <c>namespace/name</c>.</summary>
    public Dictionary<string, NetworkName?> Attachments { get; } = [];

    /// <summary>The hints of the endpoints of Services with automatic hints, by Service and address. They can't be derived from the pods.</summary>
    public Dictionary<(ObjectId, IpAddress), TopologyHints> AssignedHints { get; } = [];

    public List<NodeObject> Nodes { get; } = [];

    /// <param name="named">The objects that the change names.</param>
    /// <exception cref="KubernetesException">The API does not respond or rejects a request.</exception>
    public static async Task<LiveObjects> ReadAsync(IKubernetesReader api, ImmutableHashSet<ObjectId> named, CancellationToken cancellationToken)
    {
        var live = new LiveObjects();
        // A cluster keeps thousands of old ReplicaSets and Jobs. Their pods and the previous manifests say enough.
        foreach (var kind in EvaluatedKind.All.Where(kind => kind.Name is not (EvaluatedKind.Pod or EvaluatedKind.ReplicaSet or EvaluatedKind.Job)))
        {
            var query = kind.Role == KindRole.EndpointSlice ? s_manualSlices : ObjectQuery.All;
            var resource = ResourceOf(kind);
            if (await TryAsync(() => resource.InServedVersionAsync(served => ForEachAsync(served, query, raw => live.Add(kind, raw, named)))))
                live.ListedKinds.Add(kind.Name);
            else if (kind.Role == KindRole.Policy)
                await TryAsync(() => ThrowIfUnsupportedAsync(api, resource, cancellationToken), mayBeForbidden: true);
        }
        var pod = EvaluatedKind.Named(EvaluatedKind.Pod)!;
        foreach (var id in named.Where(id => id.Kind == pod.Name))
            await TryAsync(async () => live.Add(pod, await api.GetAsync(ResourceOf(pod), id.Namespace, id.Name, cancellationToken), named));
        await TryAsync(() => ForEachAsync(AttachmentObject.Resource, ObjectQuery.All, o => live.Attachments[$"{ObjectKey.Of(o)}"] = o.ParseNetwork()));
        await ForEachAsync(NodeObject.Resource, ObjectQuery.All, live.Nodes.Add);
        if (live._automaticallyHinted.Count > 0)
            await ForEachAsync(EndpointSliceObject.Resource, ObjectQuery.All, live.AddHints);
        return live;

        async Task ForEachAsync<T>(ResourceKind<T> resource, ObjectQuery query, Action<T> add)
            where T : class, IApiObject
        {
            await foreach (var item in api.ListAllAsync(resource, query, PageSize, cancellationToken))
                add(item);
        }
    }

    /// <summary>Whether the controller spreads the hints by the zones' CPUs. The annotation takes precedence over <c>trafficDistribution</c>.</summary>
    public static bool HasAutomaticHints(ObjectMeta service) => (service.Annotations?.GetValueOrDefault("service.kubernetes.io/topology-aware-hints")
        ?? service.Annotations?.GetValueOrDefault("service.kubernetes.io/topology-mode")) is "Auto" or "auto";

    private static ResourceKind<RawObject> ResourceOf(EvaluatedKind kind) =>
        new(kind.Group, kind.Version, kind.Name, kind.Plural, kind.IsNamespaced, RawObjectJson.Default.RawObject)
        {
            Versions = PolicyKinds.Named(kind.Name)?.Versions ?? [kind.Version],
        };

    /// <summary>An answer that left out the policies of an installed kind would be wrong.</summary>
    private static async Task ThrowIfUnsupportedAsync(IKubernetesReader api, ResourceKind kind, CancellationToken cancellationToken)
    {
        var definitions = await api.ListAsync(CustomResourceDefinitionObject.Resource, ServedVersions.DefinitionQuery(kind), 0, null, null, cancellationToken);
        if (ServedVersions.FindUnsupported(kind, definitions.Items) is { } unsupported)
            throw unsupported;
    }

    /// <returns>False if the kind is not installed, or is forbidden.</returns>
    private static async Task<bool> TryAsync(Func<Task> read, bool mayBeForbidden = false)
    {
        try
        {
            await read();
            return true;
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound || mayBeForbidden && e.Fault == ApiFault.Forbidden)
        {
            return false;
        }
    }

    private void AddHints(EndpointSliceObject slice)
    {
        var name = slice.Metadata.Labels?.GetValueOrDefault(EndpointSliceObject.ServiceNameLabel) ?? "";
        var service = new ObjectId(EvaluatedKind.Service, slice.Metadata.Namespace, name);
        foreach (var endpoint in _automaticallyHinted.Contains(service) ? slice.Endpoints ?? [] : [])
        {
            if (IpAddress.ParseOrNull(endpoint.Addresses?.FirstOrDefault()) is { } address && TopologyHints.Of(endpoint) is { } hints)
                AssignedHints[(service, address)] = hints;
        }
    }

    private void Add(EvaluatedKind kind, RawObject raw, ImmutableHashSet<ObjectId> named)
    {
        var id = new ObjectId(kind.Name, raw.Metadata.Namespace, raw.Metadata.Name!);
        if (kind.Role == KindRole.Service && HasAutomaticHints(raw.Metadata))
            _automaticallyHinted.Add(id);
        var whole = raw with { ApiVersion = kind.ApiVersion, Kind = kind.Name };
        Objects[id] = ObjectPruner.Prune(kind, JsonSerializer.SerializeToElement(whole, RawObjectJson.Default.RawObject));
        if (!named.Contains(id) || raw.Metadata.Annotations?.GetValueOrDefault(LastAppliedAnnotation) is not { } lastApplied)
            return;
        try
        {
            LastApplied[id] = ObjectPruner.Prune(kind, JsonElement.Parse(lastApplied));
        }
        catch (JsonException)
        {
            // Anyone who can edit the object can write the annotation.
        }
    }
}

/// <summary>An object of any evaluated kind.</summary>
/// <param name="Ports">Only an EndpointSlice has it, like <paramref name="Endpoints"/>.</param>
internal sealed record RawObject(
    ObjectMeta Metadata, JsonElement? Spec = null, JsonElement? Status = null, JsonElement? Ports = null, JsonElement? Endpoints = null,
    string? ApiVersion = null, string? Kind = null) : IApiObject;

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    Converters = [typeof(KubernetesTimeConverter)])]
[JsonSerializable(typeof(RawObject))]
internal sealed partial class RawObjectJson : JsonSerializerContext;
