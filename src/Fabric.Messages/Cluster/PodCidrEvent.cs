using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary>The stream <c>podcidr/CLUSTER</c>: which node's pods may use which addresses.</summary>
public abstract record PodCidrEvent : IEvent
{
    private PodCidrEvent()
    {
    }

    public abstract string Describe();

    /// <summary>The first event: whether <c>fabric</c> or <c>kubernetes</c> allocates pod CIDRs. The choice is permanent.</summary>
    public sealed record SourceChosen([property: Redact(Sensitive.Identifier)] string Source) : PodCidrEvent
    {
        public override string Describe() => $"pod CIDRs come from {Source}";
    }

    public sealed record ClusterCidrAdded(Cidr Cidr, int NodePrefixLength) : PodCidrEvent
    {
        public override string Describe() => $"cluster CIDR {Cidr} added, one /{NodePrefixLength} for each node";
    }

    public sealed record PodCidrAssigned(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, ImmutableArray<Cidr> Cidrs) : PodCidrEvent
    {
        public override string Describe() => $"node {Node} was assigned {string.Join(", ", Cidrs)}";
    }

    /// <summary>A node's pod CIDRs are released, and can be reassigned after a quarantine period.</summary>
    public sealed record PodCidrFreed(NodeName Node, [property: Redact(Sensitive.Uid)] string NodeUid, ImmutableArray<Cidr> Cidrs, string Reason,
        DateTimeOffset At)
        : PodCidrEvent
    {
        public override string Describe() => $"{string.Join(", ", Cidrs)} of node {Node} freed: {Reason}";
    }

    /// <summary>At least 80 % of one IP family's blocks (pod CIDRs) are assigned. Written each time that usage rises to this threshold.</summary>
    /// <param name="ClusterCidrs">The family's ranges.</param>
    /// <param name="Assigned">The number of blocks assigned to nodes.</param>
    /// <param name="Blocks">The total number of blocks.</param>
    public sealed record PodCidrRunningLow(bool IsV6, ImmutableArray<Cidr> ClusterCidrs, long Assigned, long Blocks) : PodCidrEvent
    {
        public override string Describe() =>
            $"pod CIDRs are running low: {Assigned} of {Blocks} blocks of {string.Join(", ", ClusterCidrs)} are assigned";
    }
}
