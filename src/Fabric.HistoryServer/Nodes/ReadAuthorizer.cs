using System.Net;
using System.Text;
using System.Text.Json.Nodes;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>Lets an agent read its own node's history, and that of other nodes only while it has a <see cref="ReadGrant"/>. Thread-safe.</summary>
internal sealed class ReadAuthorizer(NodeAuthorizer nodes, IKubernetesApi api, TimeProvider time) : IDisposable
{
    private const string Namespace = KubernetesTarget.DefaultNamespace;

    /// <summary>Keeps an agent that repeats refused reads from using up the API client's rate.</summary>
    private readonly SemaphoreSlim _reloading = new(1);

    private volatile ConfigMapObject? _grants;

    /// <param name="reader">The node that the agent claims to run on. Agents of earlier versions name none.</param>
    /// <param name="owner">The node whose history is read; null for a search of all.</param>
    /// <exception cref="ArchiveException">The read is refused, or can't be checked at present.</exception>
    public async Task AuthorizeAsync(NodeName? reader, string? token, NodeName? owner, CancellationToken cancellationToken)
    {
        if (reader is not { } node)
            throw new ArchiveException(HttpStatusCode.Forbidden, "this agent is too old to read the archive: choose an upgraded one with kubectl fabric --node");
        await nodes.AuthorizeAsync(node, token, cancellationToken);
        if (node == owner || TimeLeftOf(node) > TimeSpan.Zero)
            return;
        await ReloadAsync(cancellationToken);
        if (TimeLeftOf(node) <= TimeSpan.Zero)
        {
            throw new ArchiveException(HttpStatusCode.Forbidden, $"the agent of {node} may read other nodes' history only for a user: run kubectl fabric, "
                + $"with a correct clock and the right to patch the ConfigMap {Namespace}/{ReadGrant.ConfigMap}");
        }
    }

    /// <summary>Grants a node's agent access for a question that this server forwards to it.</summary>
    public async Task GrantAsync(NodeName node, CancellationToken cancellationToken)
    {
        if (TimeLeftOf(node) <= ReadGrant.Lifetime - ReadGrant.RenewalInterval)
            await TryPatchAsync(ReadGrant.Patch(node.Value, time.GetUtcNow()), cancellationToken);
    }

    public void Dispose() => _reloading.Dispose();

    private TimeSpan TimeLeftOf(NodeName node) => ReadGrant.EndOf(_grants, node.Value) - time.GetUtcNow();

    private async Task ReloadAsync(CancellationToken cancellationToken)
    {
        await _reloading.WaitAsync(cancellationToken);
        try
        {
            var grants = _grants = await api.GetAsync(ConfigMapObject.Resource, Namespace, ReadGrant.ConfigMap, cancellationToken);
            await RemoveEndedAsync(grants, cancellationToken);
        }
        catch (KubernetesException e)
        {
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable, $"it can't read the ConfigMap {Namespace}/{ReadGrant.ConfigMap}: {e.Message}", e);
        }
        finally
        {
            _reloading.Release();
        }
    }

    private async Task RemoveEndedAsync(ConfigMapObject grants, CancellationToken cancellationToken)
    {
        var ended = (grants.Data?.Keys ?? []).Where(node => ReadGrant.EndOf(grants, node) <= time.GetUtcNow());
        var removals = new JsonObject(ended.Select(node => KeyValuePair.Create(node, (JsonNode?)null)));
        // The version protects a grant that was renewed meanwhile.
        var patch = new JsonObject { ["metadata"] = new JsonObject { ["resourceVersion"] = grants.Metadata.ResourceVersion }, ["data"] = removals };
        if (removals.Count > 0)
            await TryPatchAsync(patch.ToJsonString(), cancellationToken);
    }

    private async Task TryPatchAsync(string patch, CancellationToken cancellationToken)
    {
        try
        {
            _grants = await api.PatchAsync(
                ConfigMapObject.Resource, Namespace, ReadGrant.ConfigMap, new ApiPatch.Merge(Encoding.UTF8.GetBytes(patch)), null, cancellationToken);
        }
        catch (KubernetesException)
        {
            // Without its grant, an agent still answers, and names the nodes that it could not read.
        }
    }
}
