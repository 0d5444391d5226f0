using Fabric.Cluster;

namespace Fabric.Agent.Cluster;

/// <summary>What a node's part in the cluster needs of Kubernetes.</summary>
public interface IKubernetesPart
{
    /// <summary>Why the API does not answer, or null.</summary>
    string? Fault { get; }

    /// <summary>The uid of this node's Node object; waits until there is one, or until the API turns out not to answer.</summary>
    /// <returns>Null if the API does not answer.</returns>
    Task<string?> ObjectUidAsync(CancellationToken cancellationToken);

    /// <summary>A follower of all Node objects, for one term of the singletons.</summary>
    INodeObjects FollowNodes();
}
