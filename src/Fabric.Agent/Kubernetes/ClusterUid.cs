using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Agent.Kubernetes;

/// <summary>Kubernetes has no cluster id. The uid of the namespace kube-system serves as one: it can't be deleted, and an etcd restore keeps it.</summary>
public static class ClusterUid
{
    /// <summary>Identifies the Kubernetes cluster.</summary>
    /// <returns>Null if the agent's role does not allow that.</returns>
    /// <exception cref="JournalException">The API server is unavailable.</exception>
    public static async Task<string?> ReadAsync(IKubernetesApi api, CancellationToken cancellationToken)
    {
        try
        {
            // The agent's role allows listing namespaces, but not getting one.
            var query = new ObjectQuery(FieldSelector: "metadata.name=kube-system");
            return (await api.ListAsync(NamespaceObject.Resource, query, 1, null, null, cancellationToken)).Items.FirstOrDefault()?.Metadata.Uid;
        }
        catch (KubernetesException e)
        {
            return e.Fault == ApiFault.Forbidden ? null : throw new JournalException("identify the Kubernetes cluster", e.Reason, isTransient: true, e);
        }
    }
}
