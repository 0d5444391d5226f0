using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The cluster's Node objects, as the holder of the singletons follows them while it holds their lease.</summary>
public interface INodeObjects
{
    /// <summary>Raised after each change of what <see cref="Look"/> gives.</summary>
    ChangeSignal Changed { get; }

    /// <summary>All Node objects; null until they have been read in full since <see cref="RunAsync"/> began.</summary>
    /// <remarks>They may be out of date: a missing object may be new, and a present one may be gone. See <see cref="IsDeletedAsync"/>.</remarks>
    ImmutableSortedDictionary<NodeName, NodeObservation>? Look();

    /// <summary>
    /// Whether a Node object that somebody has seen no longer exists, by a reading of the newest state. Null if that can't be read now.
    /// </summary>
    Task<bool?> IsDeletedAsync(NodeName node, string objectUid, CancellationToken cancellationToken);

    /// <summary>The pod CIDRs that the nodes' agents last reported, which outlive the cluster store. Null if they can't be read now.</summary>
    Task<ImmutableSortedDictionary<Cidr, NodeName>?> ReadReportedPodCidrsAsync(CancellationToken cancellationToken);

    /// <summary>
    /// Sets which nodes no agent serves. Returns at once; <see cref="RunAsync"/> says so where Kubernetes shows what a node's agent says of itself.
    /// </summary>
    void Report(ImmutableSortedDictionary<NodeName, AbsentAgent> absent);

    /// <summary>Follows them until cancelled, and then returns; what fails meanwhile is reported and tried again.</summary>
    Task RunAsync(CancellationToken cancellationToken);
}

/// <summary>The part of a Node object that the cluster needs.</summary>
/// <param name="ObjectUid">Another object of the same name has another one.</param>
/// <param name="PodCidrs">As <c>spec.podCIDRs</c> has them; empty while no allocator has given it any.</param>
public sealed record NodeObservation(NodeName Node, string ObjectUid, ImmutableArray<Cidr> PodCidrs)
{
    /// <summary>With this label a node takes no connections from outside for load balancers (kubernetes.io/docs, well-known labels).</summary>
    public const string LeftOutLabel = "node.kubernetes.io/exclude-from-external-load-balancers";

    public ImmutableSortedDictionary<string, string>? Labels { get; init; }

    public bool IsLeftOutOfLoadBalancing => Labels?.ContainsKey(LeftOutLabel) == true;

    /// <summary>By which policies may name the node.</summary>
    public ImmutableArray<IpAddress> Addresses { get; init; } = [];

    /// <summary>By value, so that a kubelet's status update starts no round of the singletons.</summary>
    public bool Equals(NodeObservation? other) => other is not null && (Node, ObjectUid) == (other.Node, other.ObjectUid)
        && PodCidrs.SequenceEqual(other.PodCidrs) && Addresses.SequenceEqual(other.Addresses)
        && (Labels ?? Enumerable.Empty<KeyValuePair<string, string>>()).SequenceEqual(other.Labels ?? Enumerable.Empty<KeyValuePair<string, string>>());

    public override int GetHashCode() => HashCode.Combine(Node, ObjectUid);
}
