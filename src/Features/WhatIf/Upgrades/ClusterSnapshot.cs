using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.WhatIf;

/// <summary>The cluster's <see cref="LiveObjects"/> and pods, for a process that has no access to the API server.</summary>
public sealed record ClusterSnapshot(
    ImmutableArray<SnapshotObject> Objects, ImmutableArray<string> ListedKinds, Dictionary<string, NetworkName?> Attachments,
    ImmutableArray<JsonElement> Nodes, ImmutableArray<JsonElement> Pods)
{
    /// <exception cref="KubernetesException">The API does not respond or rejects a request.</exception>
    public static async Task<ClusterSnapshot> ReadAsync(IKubernetesReader api, CancellationToken cancellationToken)
    {
        var live = await LiveObjects.ReadAsync(api, [], cancellationToken);
        var pods = ImmutableArray.CreateBuilder<JsonElement>();
        await foreach (var pod in api.ListAllAsync(PodObject.Resource, ObjectQuery.All, LiveObjects.PageSize, cancellationToken))
            pods.Add(JsonSerializer.SerializeToElement(pod, PodObject.Resource.Json));
        return new ClusterSnapshot([.. live.Objects.Select(entry => new SnapshotObject(entry.Key, entry.Value))], [.. live.ListedKinds], live.Attachments,
            [.. live.Nodes.Select(node => JsonSerializer.SerializeToElement(node, NodeObject.Resource.Json))], pods.ToImmutable());
    }

    public LiveObjects ToLiveObjects()
    {
        var live = new LiveObjects();
        foreach (var (id, json) in Objects)
            live.Objects[id] = json;
        foreach (var (name, network) in Attachments)
            live.Attachments[name] = network;
        live.ListedKinds.UnionWith(ListedKinds);
        live.Nodes.AddRange(Nodes.Select(json => json.Deserialize(NodeObject.Resource.Json)!));
        return live;
    }

    public IEnumerable<PodObject> ToPods() => Pods.Select(json => json.Deserialize(PodObject.Resource.Json)!);
}

public sealed record SnapshotObject(ObjectId Id, JsonElement Json);
