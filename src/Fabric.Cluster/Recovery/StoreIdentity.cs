using System.Text;
using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Distinguishes a store that lost its content from another cluster's store. A node restores its replicas only into the former.</summary>
/// <param name="Id">Chosen by the first node, and kept in the store. Nodes write it again when the store has lost it.</param>
/// <param name="Location">The store's address in the node's options.</param>
/// <param name="KubernetesCluster">The uid of the namespace kube-system, which a restore keeps; null outside Kubernetes.</param>
internal sealed record StoreIdentity(string Id, string Location, string? KubernetesCluster)
{
    /// <remarks>A different id at the same location is still the same cluster: a new node may have been the first to use the emptied store.</remarks>
    public bool IsDifferentCluster(StoreIdentity saved) => KubernetesCluster is not null && saved.KubernetesCluster is not null
        ? KubernetesCluster != saved.KubernetesCluster
        : Id != saved.Id && Location != saved.Location;
}

/// <summary>Reads the store's identity, and gives the store one if it has none. Used on one event loop.</summary>
internal sealed class StoreIdentityReader(IClusterStore store, ReplicaSettings settings, CancellationToken cancellationToken)
{
    private const string LeaseName = "store-id";

    private Task<StoreIdentity>? _reading;

    /// <summary>The identity that was read last.</summary>
    public StoreIdentity? Current { get; private set; }

    /// <summary>Reads or creates the identity. Concurrent callers share one read.</summary>
    /// <param name="saved">The identity in the caller's checkpoint.</param>
    /// <exception cref="JournalException">The store or the Kubernetes API is unavailable.</exception>
    public Task<StoreIdentity> ReadAsync(StoreIdentity? saved) => _reading is { IsCompleted: false } ? _reading : _reading = ReadOrCreateAsync(saved);

    private async Task<StoreIdentity> ReadOrCreateAsync(StoreIdentity? saved)
    {
        var kubernetes = await settings.ReadKubernetesClusterAsync(cancellationToken);
        var lease = (await store.ReadLeasesAsync(LeaseName, cancellationToken)).FirstOrDefault();
        // Without the uid of kube-system, an emptied store looks like a new cluster whose RBAC roles are not applied yet. So wait for that uid.
        if (kubernetes is null && saved is { KubernetesCluster: not null } && saved.Location == settings.Location && IdIn(lease) != saved.Id)
        {
            throw new JournalException("identify the Kubernetes cluster",
                "the store is new or was emptied, and the agent can't list namespaces. Apply Fabric's ClusterRole and its binding", isTransient: true);
        }
        var id = saved is not null && saved.KubernetesCluster == kubernetes ? saved.Id : $"{settings.Node.Uid}-{settings.Incarnation}";
        if (lease is null)
        {
            lease = await store.PutLeaseAsync(LeaseName, Encoding.UTF8.GetBytes($"\"{id}\""), TimeSpan.FromDays(1), 0, cancellationToken) switch
            {
                LeaseOutcome.Unknown unknown => throw new JournalException("write the store's id", unknown.Reason, isTransient: true),
                LeaseOutcome.Conflict conflict => conflict.Current,
                _ => null,
            };
        }

        return Current = new StoreIdentity(IdIn(lease) ?? id, settings.Location, kubernetes);
    }

    private static string? IdIn(Lease? lease) => lease is null ? null : Encoding.UTF8.GetString(lease.Value.Span).Trim('"');
}
