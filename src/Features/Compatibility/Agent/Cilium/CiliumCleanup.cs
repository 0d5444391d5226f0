using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Kubernetes;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>One attempt to remove Cilium's leftovers. It changes nothing while Cilium is in use.</summary>
/// <param name="clusterCidrs">The CIDRs of all pods; null to detect them.</param>
/// <param name="openApi">Returns null if there is no API. It is not called on a clean node, so that an agent can start there without the API server.</param>
internal sealed class CiliumCleanup(HostDirectories directories, string node, ImmutableArray<Cidr>? clusterCidrs, Func<IKubernetesReader?> openApi)
{
    /// <summary>Whether to disconnect the pods that are still attached to Cilium.</summary>
    public bool IsForced { get; init; }

    public async Task<CiliumCleanupResult> RunAsync(CleanupMode mode, CancellationToken cancellationToken)
    {
        var done = new List<RemovedLeftover>();
        try
        {
            using var removal = new CiliumRemoval(directories);
            var agent = new CiliumAgent(CiliumRemoval.StateDirectoryOf(directories), node);
            // The socket comes first, because a node may wait for days, and this costs least.
            var obstacle = agent.FindRunning();
            if (obstacle is null && removal.Find(clusterCidrs ?? []).Count == 0)
                return new CiliumCleanupResult([], null);
            obstacle ??= await agent.FindStartingAsync(openApi(), cancellationToken) ?? CiliumRemoval.FindFallback(directories.CniConf) ?? FindPods(removal);
            if (obstacle is not null && mode != CleanupMode.DryRun)
                return new CiliumCleanupResult([], obstacle);
            foreach (var leftover in removal.Find(clusterCidrs ?? await DetectCidrsAsync(openApi(), cancellationToken)))
            {
                if (mode == CleanupMode.Remove)
                    leftover.Remove();
                done.Add(new RemovedLeftover(leftover.Kind, leftover.Name));
            }
            return new CiliumCleanupResult([.. done], obstacle);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or NetlinkException or NftablesException or SystemCallException
            or KubernetesException)
        {
            return new CiliumCleanupResult([.. done], e.Message);
        }
    }

    private string? FindPods(CiliumRemoval removal) => !IsForced && removal.CountPods() is > 0 and var count
        ? $"{count} {(count == 1 ? "pod is" : "pods are")} still attached to Cilium: delete the node's pods, or force the removal" : null;

    private static async Task<ImmutableArray<Cidr>> DetectCidrsAsync(IKubernetesReader? api, CancellationToken cancellationToken)
    {
        var detected = api is null ? null : (await new ClusterCidrDetector(api).DetectAsync(cancellationToken)).GetValueOrDefault("cluster-cidr");
        return [.. (detected?.Value.Split(',', StringSplitOptions.TrimEntries) ?? []).Select(Cidr.ParseOrNull).OfType<Cidr>()];
    }
}

internal enum CleanupMode
{
    /// <summary>Finds an obstacle, or else lists the leftovers.</summary>
    Probe,

    /// <summary>Lists the leftovers, also if there is an obstacle.</summary>
    DryRun,

    Remove,
}

/// <param name="Leftovers">What was removed, or in a dry run would be.</param>
/// <param name="Obstacle">Why the node is not clean, and what to do; null if it is.</param>
internal sealed record CiliumCleanupResult(ImmutableArray<RemovedLeftover> Leftovers, string? Obstacle);

internal sealed record RemovedLeftover(string Kind, string Name);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(CiliumCleanupResult))]
internal sealed partial class CiliumCleanupJson : JsonSerializerContext;
