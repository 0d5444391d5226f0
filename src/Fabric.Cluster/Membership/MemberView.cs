using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>One line of <c>fabric members</c>.</summary>
/// <param name="IsDrained">Whether the node refuses new pods.</param>
/// <param name="IsFormer">The uid is no longer a member; the pod CIDRs are those still assigned to it.</param>
public sealed record MemberView(
    NodeName Node,
    MemberState State,
    DateTimeOffset Since,
    string Reason,
    long Incarnation,
    string Uid,
    ImmutableArray<IpAddress> UnderlayAddresses,
    string Version,
    ImmutableArray<Cidr> PodCidrs,
    bool IsDrained,
    bool IsFormer)
{
    /// <summary>All present and former members, ordered by name.</summary>
    /// <param name="cidrsOf">Returns the pod CIDRs assigned to a node uid.</param>
    public static ImmutableArray<MemberView> Of(Membership.State members, Func<string, ImmutableArray<Cidr>> cidrsOf) =>
    [
        .. members.Members.Values.Select(m => new MemberView(m.Node, m.State, m.Since, m.Reason, m.Incarnation, m.Uid,
                m.UnderlayAddresses, m.Version, cidrsOf(m.Uid), m.IsDrained, IsFormer: false))
            .Concat(members.Former.Values.Select(f => new MemberView(f.Node, f.State, f.Since, f.Reason, f.Incarnation, f.Uid,
                [], "", cidrsOf(f.Uid), IsDrained: false, IsFormer: true)))
            .OrderBy(m => m.Node).ThenBy(m => m.IsFormer).ThenBy(m => m.Since),
    ];
}
