namespace Fabric.Cluster;

/// <summary>Merges a node's copy of the membership into a store that has lost events. The leader then corrects member states from the leases.</summary>
internal static class MembershipMerge
{
    public static Membership.State Merge(StateMerge<Membership.State> merge)
    {
        var former = merge.MergeEntries(s => s.Former);
        var members = merge.MergeEntries(s => s.Members, member => [member.Uid]);
        members = members.RemoveRange(members.Values.Where(m => former.GetValueOrDefault(m.Uid)?.Incarnation >= m.Incarnation).Select(m => m.Node));

        // A restore also loses the Node objects that were created after the backup. Their absence does not mean that the machines are gone,
        // so these members are no longer tied to an object until their agents restart.
        var backedUp = merge.Base.Members.Values.Select(m => m.ObjectUid).ToHashSet();
        foreach (var member in members.Values.Where(m => backedUp.Count > 0 && !backedUp.Contains(m.ObjectUid)))
            members = members.SetItem(member.Node, member with { ObjectUid = null });
        return merge.Replica with
        {
            Members = members,
            Former = former.RemoveRange(members.Values.Select(m => m.Uid)),
            EventLevel = Math.Max(merge.Replica.EventLevel, merge.Stored.EventLevel),
        };
    }
}
