using Fabric.Cluster;

namespace Fabric.Agent.Cluster;

/// <summary>The Kubernetes functions that a node needs to participate in the cluster.</summary>
public interface IKubernetesLink
{
    /// <summary>Why the API does not answer, or null.</summary>
    string? Fault { get; }

    /// <summary>The uid of this node's Node object. Waits until the object exists or the API turns out to be unreachable.</summary>
    /// <returns>Null if the API does not answer.</returns>
    Task<string?> WaitForNodeUidAsync(CancellationToken cancellationToken);

    /// <inheritdoc cref="Kubernetes.ClusterUid.ReadAsync"/>
    Task<string?> ReadClusterUidAsync(CancellationToken cancellationToken);

    /// <summary>Creates a watcher of all Node objects, which this node uses for one term as leader.</summary>
    INodeObjects FollowNodes();
}
