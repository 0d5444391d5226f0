using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;

namespace Fabric.Archive;

/// <summary>The fields of an APIService (apiregistration.k8s.io/v1) that Fabric reads.</summary>
public sealed record ApiServiceObject(ObjectMeta Metadata, ApiServiceSpec? Spec = null, ApiServiceStatus? Status = null) : IApiObject
{
    public static ResourceKind<ApiServiceObject> Resource { get; } =
        new("apiregistration.k8s.io", "v1", "APIService", "apiservices", IsNamespaced: false, HistoryApiJson.Default.ApiServiceObject);

    /// <summary>Null until the API server has tried to reach the Service.</summary>
    [JsonIgnore]
    public ObjectCondition? Available => Status?.Conditions?.FirstOrDefault(condition => condition.Type == "Available");

    /// <returns>Null if the history server's API is not registered.</returns>
    public static async Task<ApiServiceObject?> FindAsync(IKubernetesReader api, CancellationToken cancellationToken)
    {
        try
        {
            return await api.GetAsync(Resource, null, HistoryApi.ServiceName, cancellationToken);
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return null;
        }
    }
}

/// <param name="CaBundle">PEM, in Base64.</param>
public sealed record ApiServiceSpec(string? CaBundle = null);

public sealed record ApiServiceStatus(ImmutableArray<ObjectCondition>? Conditions = null);
