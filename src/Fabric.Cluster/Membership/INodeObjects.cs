using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The cluster's Node objects, which the leader watches during its term.</summary>
public interface INodeObjects
{
    /// <summary>Raised when the result of <see cref="Snapshot"/> changes.</summary>
    ChangeSignal Changed { get; }

    /// <summary>All cached Node objects; null until <see cref="RunAsync"/> has synced the cache.</summary>
    /// <remarks>The cache may be stale: a missing object may be new, and a present one deleted. See <see cref="IsDeletedAsync"/>.</remarks>
    ImmutableSortedDictionary<NodeName, NodeObservation>? Snapshot();

    /// <summary>Checks with a consistent read whether the Node object with this uid was deleted. Null if the read fails.</summary>
    Task<bool?> IsDeletedAsync(NodeName node, string objectUid, CancellationToken cancellationToken);

    /// <summary>The pod CIDRs that the nodes' agents last reported, which outlive the cluster store. Null if they can't be read now.</summary>
    Task<ImmutableSortedDictionary<Cidr, NodeName>?> ReadReportedPodCidrsAsync(CancellationToken cancellationToken);

    /// <summary>Sets the nodes without a running agent. Returns at once; <see cref="RunAsync"/> updates their NodeNetworks.</summary>
    void SetAbsentAgents(ImmutableSortedDictionary<NodeName, AbsentAgent> absent);

    /// <summary>Watches the objects until cancelled, and then returns normally. Failures are logged and retried.</summary>
    Task RunAsync(CancellationToken cancellationToken);
}

/// <summary>The part of a Node object that the cluster needs.</summary>
/// <param name="ObjectUid">Distinguishes the object from a recreated one of the same name.</param>
/// <param name="PodCidrs"><c>spec.podCIDRs</c>; empty until Kubernetes assigns them.</param>
public sealed record NodeObservation(NodeName Node, string ObjectUid, ImmutableArray<Cidr> PodCidrs)
{
    /// <summary>Excludes a node from external load balancing (kubernetes.io/docs, well-known labels).</summary>
    public const string ExcludeLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

    public ImmutableSortedDictionary<string, string>? Labels { get; init; }

    /// <inheritdoc cref="NodeObject.OutOfServiceTaint"/>
    public bool IsOutOfService { get; init; }

    public bool IsExcludedFromLoadBalancing => Labels?.ContainsKey(ExcludeLabel) == true;

    /// <summary>The addresses by which network policies can match the node.</summary>
    public ImmutableArray<IpAddress> Addresses { get; init; } = [];

    /// <summary>Compares by value, so that a kubelet's status update does not trigger reconciliation.</summary>
    public bool Equals(NodeObservation? other) => other is not null && (Node, ObjectUid, IsOutOfService) == (other.Node, other.ObjectUid, other.IsOutOfService)
        && PodCidrs.SequenceEqual(other.PodCidrs) && Addresses.SequenceEqual(other.Addresses)
        && (Labels ?? Enumerable.Empty<KeyValuePair<string, string>>()).SequenceEqual(other.Labels ?? Enumerable.Empty<KeyValuePair<string, string>>());

    public override int GetHashCode() => HashCode.Combine(Node, ObjectUid);
}
