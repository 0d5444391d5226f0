using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Deletes the NodeNetworks of deleted Nodes that Kubernetes can't collect, because a restore from a backup has dropped their owner.</summary>
/// <remarks>Used on one event loop.</remarks>
internal sealed class NodeNetworkCollector(IKubernetesApi api, TimeProvider time, ILogger log)
{
    /// <summary>An object is deleted in the second round that finds it, so that kubelets have time to register after a restore.</summary>
    private static readonly TimeSpan s_interval = TimeSpan.FromMinutes(1);

    private readonly FailureStreak _failures = new();

    /// <param name="findOrphans">Returns the NodeNetworks without an owner and without a Node of their name.</param>
    public async Task RunAsync(Func<IEnumerable<(string Name, string? Uid)>> findOrphans, CancellationToken cancellationToken)
    {
        HashSet<(string Name, string? Uid)> earlier = [];
        while (true)
        {
            await Task.Delay(s_interval, time, cancellationToken);
            var orphans = findOrphans().ToHashSet();
            await DeleteAsync(orphans.Where(earlier.Contains), cancellationToken);
            earlier = orphans;
        }
    }

    private async Task DeleteAsync(IEnumerable<(string Name, string? Uid)> orphans, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var (name, uid) in orphans)
            {
                if (await api.DeleteAsync(NodeNetworkObject.Resource, null, name, new DeletePreconditions(uid), cancellationToken))
                    log.LogInformation("deleted the NodeNetwork {Name}, because there is no such Node", name);
            }
            _failures.Reset();
        }
        catch (KubernetesException e)
        {
            if (_failures.RecordFailure())
                log.LogWarning("the NodeNetworks of deleted Nodes can't be deleted: {Reason}", e.Message);
        }
    }
}
