using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Archive;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.HistoryServer;

/// <summary>A TokenReview (authentication.k8s.io/v1).</summary>
internal sealed record TokenReviewObject(ObjectMeta Metadata, TokenReviewSpec Spec, TokenReviewStatus? Status = null) : IApiObject
{
    public static ResourceKind<TokenReviewObject> Resource { get; } =
        new("authentication.k8s.io", "v1", "TokenReview", "tokenreviews", IsNamespaced: false, NodeIdentityJson.Default.TokenReviewObject);
}

internal sealed record TokenReviewSpec(string? Token = null, string[]? Audiences = null);

/// <param name="Audiences">Those of the request for which the token is valid.</param>
internal sealed record TokenReviewStatus(bool Authenticated = false, TokenUser? User = null, string[]? Audiences = null, string? Error = null);

internal sealed record TokenUser(string? Username = null, Dictionary<string, string[]>? Extra = null);

/// <summary>The metadata of an agent's Pod.</summary>
internal sealed record AgentPodObject(ObjectMeta Metadata) : IApiObject
{
    public static ResourceKind<AgentPodObject> Resource { get; } = new("", "v1", "Pod", "pods", IsNamespaced: true, NodeIdentityJson.Default.AgentPodObject);

    /// <summary>The pods of a node that have the agents' service account.</summary>
    public static async Task<ImmutableArray<AgentPodObject>> ListAsync(IKubernetesReader api, NodeName node, CancellationToken cancellationToken)
    {
        var query = new ObjectQuery(KubernetesTarget.DefaultNamespace, FieldSelector: $"spec.nodeName={node},spec.serviceAccountName={ArchiveTls.AgentName}");
        // From the API server's cache, which has an index of nodes.
        return (await api.ListAsync(Resource, query, 0, null, "0", cancellationToken)).Items;
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(TokenReviewObject))]
[JsonSerializable(typeof(AgentPodObject))]
internal sealed partial class NodeIdentityJson : JsonSerializerContext;
