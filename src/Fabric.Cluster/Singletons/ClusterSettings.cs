using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The settings that all nodes of a cluster share. The first holder of the singletons records them.</summary>
/// <param name="Cluster">The key of the <c>membership</c> and <c>podcidr</c> streams.</param>
/// <param name="LeaseDuration">For node leases and the singleton's alike.</param>
/// <param name="RemovalAfter">A member that has been silent for so long leaves the meshes and keeps its CIDR; null: never.</param>
/// <param name="Quarantine">How long a freed pod CIDR rests.</param>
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
    /// <summary>How long all members must have run a new release before its upgrade is final; null: until an operator says so.</summary>
    public TimeSpan? FinalizeAfter { get; init; }

    /// <summary>Where Services have their ClusterIPs, as far as that is known.</summary>
    public ImmutableArray<Cidr> ServiceCidrs { get; init; } = [];

    public StreamRules Streams { get; init; } = StreamRules.Default;
}
