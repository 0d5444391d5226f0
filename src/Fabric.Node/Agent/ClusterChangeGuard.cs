using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Entities;
using Fabric.Kubernetes;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Keeps a node that starts in another cluster from assigning the addresses of the previous one.</summary>
internal static class ClusterChangeGuard
{
    private static readonly TimeSpan ApiTimeout = TimeSpan.FromSeconds(5);

    /// <summary>Rejects a changed cluster name. Address pools are named after the cluster, so new ones would reassign running pods' addresses.</summary>
    /// <exception cref="AgentException">Pods are attached under another cluster name.</exception>
    public static void ThrowIfRenamed(NodeParameters node, NodeState state)
    {
        // Pods of an earlier boot are gone.
        if (state.Agent?.BootId != node.BootId)
            return;
        var names = state.Ports.Values.Where(port => port is { IsDesired: true, IsOrphaned: false, Request.Virtual: null })
            .SelectMany(port => port.Request!.Pools).Where(pool => state.Pools.GetValueOrDefault(pool)?.Cidr is not null)
            .Select(pool => pool.Key[..pool.Key.LastIndexOf('-')]);
        if (names.FirstOrDefault(name => name != node.Network) is { } previous)
        {
            throw new AgentException($"--cluster-name {node.Network}: this node has running pods of the cluster {previous}, whose addresses would be "
                + $"assigned again. Set --cluster-name {previous}. To move the node to another cluster, drain and reboot it first");
        }
    }

    /// <summary>Saves the Kubernetes cluster's identity. If it has changed, ADD waits until the store confirms the pod CIDRs, as after a boot.</summary>
    public static async Task CheckIdentityAsync(
        KubernetesApi api, StateDirectory directory, TimeProvider time, ILogger log, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(ApiTimeout, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            // A new cluster has a new certificate authority, which is known even while its API server does not answer.
            directory.SaveKubernetesAuthorities(api.CaFingerprints);
            if (await ClusterUid.ReadAsync(api, linked.Token) is { } uid)
                directory.SaveKubernetesCluster(uid);
        }
        catch (Exception e) when (e is JournalException or OperationCanceledException)
        {
            // Without the API server, the node relies on its journal. Other components report the outage.
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.LogWarning("the Kubernetes cluster's identity could not be saved: {Reason}", e.Message);
        }
    }
}
