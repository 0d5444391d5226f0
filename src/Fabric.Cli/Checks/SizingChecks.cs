using System.Collections.Immutable;
using System.Numerics;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Whether the agents' resources and the nodes' settings fit the cluster's size (docs/reference/large-clusters.md).</summary>
/// <remarks>Passing checks are not reported.</remarks>
/// <param name="allNodes">All nodes of the cluster, also those that are not checked.</param>
internal sealed class SizingChecks(ImmutableArray<ClusterNode> allNodes)
{
    private const string ManualPage = "docs/reference/large-clusters.md";
    private const long Mebi = 1 << 20;

    /// <summary>Neighbor table entries reserved for a node's pods and other neighbors.</summary>
    private const int ReservedNeighbors = 512;

    /// <summary>The recommended resource requests by cluster size. The first entry is the Helm chart's default.</summary>
    public static ImmutableArray<AgentSize> Sizes { get; } = [new(300, 100, 250), new(2000, 200, 400), new(5000, 300, 600)];

    /// <summary>The leader's peak memory use, as a multiple of its memory request.</summary>
    public static int MemoryLimitFactor => 2;

    public IEnumerable<CheckResult> CheckResources(AgentResources resources)
    {
        const string Name = "agent-resources";
        var size = Sizes.FirstOrDefault(size => allNodes.Length <= size.Nodes) ?? Sizes[^1];
        if (allNodes.Length > size.Nodes)
            yield return CheckResult.Warn(Name, $"the cluster has {allNodes.Length} nodes, but Fabric's sizing data covers only up to {size.Nodes}",
                $"see {ManualPage}");
        if (resources.Cpu * 1000 < size.Millicores || resources.MemoryBytes < size.MemoryMiB * Mebi)
        {
            yield return CheckResult.Warn(Name, $"the agents request less CPU or memory than {allNodes.Length} nodes need",
                $"set agent.resources.requests to cpu: {size.Millicores}m and memory: {size.MemoryMiB}Mi ({ManualPage})");
        }
        if (resources.MemoryLimitBytes < MemoryLimitFactor * size.MemoryMiB * Mebi)
        {
            yield return CheckResult.Warn(Name, $"with {allNodes.Length} nodes, the leader agent may exceed its memory limit",
                $"remove agent.resources.limits.memory, or set it to {MemoryLimitFactor * size.MemoryMiB}Mi ({ManualPage})");
        }
    }

    public IEnumerable<CheckResult> CheckNeighborTables(NodeReport report) =>
        from table in report.NeighborTables
        let nodes = allNodes.Count(node => node.Addresses.Any(table.Subnet.Contains))
        where nodes + ReservedNeighbors > table.Limit
        let needed = BitOperations.RoundUpToPowerOf2((uint)(nodes + ReservedNeighbors))
        select CheckResult.Warn("neighbor-table", $"{nodes} nodes are in {table.Subnet}, and the kernel's neighbor table holds {table.Limit} entries",
            $"set the sysctl net.{(table.Subnet.IsV6 ? "ipv6" : "ipv4")}.neigh.default.gc_thresh3 to {needed} ({ManualPage})");
}

/// <summary>The recommended resource requests for an agent in a cluster of up to <paramref name="Nodes"/> nodes.</summary>
internal sealed record AgentSize(int Nodes, int Millicores, int MemoryMiB);
