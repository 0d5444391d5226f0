using System.Collections.Immutable;

namespace Fabric.Cluster;

/// <summary>The settings that all nodes of a cluster should share. The first leader records those of the pod CIDRs and the overlay in the store.</summary>
/// <param name="Cluster">The key of the <c>membership</c> and <c>podcidr</c> streams.</param>
/// <param name="LeaseDuration">Applies to node leases and to the leader election lease.</param>
/// <param name="RemovalAfter">A member that is Unreachable or Down for this long loses its tunnels, but keeps its CIDR. Null disables this.</param>
/// <param name="Quarantine">How long a released pod CIDR is withheld from other nodes.</param>
/// <param name="PodCidrSource"><see cref="PodCidr.SourceFabric"/> or <see cref="PodCidr.SourceKubernetes"/>.</param>
/// <param name="Meshes">The overlay networks that every node is in.</param>
public sealed record ClusterSettings(
    string Cluster,
    TimeSpan LeaseDuration,
    TimeSpan? RemovalAfter,
    TimeSpan Quarantine,
    string PodCidrSource,
    ImmutableArray<ClusterCidr> ClusterCidrs,
    ImmutableArray<VtepMesh.Command.Open> Meshes)
{
    /// <summary>How long all members must run a new release before the upgrade is finalized. If null, only an operator finalizes it.</summary>
    public TimeSpan? FinalizeAfter { get; init; }

    /// <summary>The leader takes its own dependencies for those of all nodes. Null if they are unknown.</summary>
    public INodeDependencies? Dependencies { get; init; }

    public ClusterStreamSettings Streams { get; init; } = ClusterStreamSettings.Default;
}
