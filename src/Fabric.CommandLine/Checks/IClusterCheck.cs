using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.CommandLine.Checks;

/// <summary>A feature's step in <c>fabric check</c> that needs only the cluster's objects.</summary>
public interface IClusterCheck : IContribution
{
    Task<IReadOnlyList<CheckResult>> RunAsync(CheckedCluster cluster, CancellationToken cancellationToken);
}

/// <summary>What <c>fabric check</c> knows about a cluster and Fabric's configuration in it.</summary>
/// <param name="Options">The agent's options, with the detected values of those that are auto.</param>
/// <param name="HasApiServerAddress">Whether the agents reach the API server without its ClusterIP.</param>
/// <param name="Nodes">The nodes that are checked.</param>
/// <param name="DaemonSets">The names of the DaemonSets of all namespaces.</param>
/// <param name="Definitions">The names of the CustomResourceDefinitions.</param>
public sealed record CheckedCluster(Kubectl Kubectl, IReadOnlyDictionary<string, string> Options, bool HasApiServerAddress, IReadOnlyList<NodeObject> Nodes,
    IReadOnlyList<string> DaemonSets, IReadOnlyList<string> Definitions);
