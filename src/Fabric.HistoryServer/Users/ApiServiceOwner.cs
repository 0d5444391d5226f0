using System.Text.Json.Serialization;
using Fabric.Archive;
using Fabric.Kubernetes;

namespace Fabric.HistoryServer;

/// <summary>Finds an owner for the <see cref="ApiServiceLease"/>, so that Kubernetes deletes the APIService at once when Fabric is removed.</summary>
/// <remarks>
/// The owner must be cluster-scoped, and the namespace would wait for its own deletion. Since Kubernetes 1.33, a Service's ClusterIP is such an object, and
/// ends with the Service or its namespace. Before that, the chart's ClusterRole covers at least an uninstall.
/// </remarks>
internal static class ApiServiceOwner
{
    private static readonly ResourceKind<OwnerObject>
        s_addresses = new("networking.k8s.io", "v1", "IPAddress", "ipaddresses", IsNamespaced: false, OwnerJson.Default.OwnerObject),
        s_roles = new("rbac.authorization.k8s.io", "v1", "ClusterRole", "clusterroles", IsNamespaced: false, OwnerJson.Default.OwnerObject);

    public static async Task<OwnerReference> FindAsync(IKubernetesReader api, CancellationToken cancellationToken)
    {
        try
        {
            var service = await api.GetAsync(ServiceObject.Resource, KubernetesTarget.DefaultNamespace, ArchiveTls.ServerName, cancellationToken);
            if (service.Spec?.ClusterIPs is [not "None" and var address, ..])
                return await ReferToAsync(s_addresses, address);
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Forbidden)
        {
            // An older cluster, or the roles of an older chart.
        }
        return await ReferToAsync(s_roles, ArchiveTls.ServerName);

        async Task<OwnerReference> ReferToAsync(ResourceKind<OwnerObject> kind, string name) =>
            new(kind.ApiVersion, kind.Kind, name, (await api.GetAsync(kind, null, name, cancellationToken)).Metadata.Uid!);
    }
}

/// <summary>An object of which only the uid is read.</summary>
internal sealed record OwnerObject(ObjectMeta Metadata) : IApiObject;

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(OwnerObject))]
internal sealed partial class OwnerJson : JsonSerializerContext;
