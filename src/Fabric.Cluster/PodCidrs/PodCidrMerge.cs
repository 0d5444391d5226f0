namespace Fabric.Cluster;

/// <summary>Merges the pod CIDRs of a replica and of the store. If a block has two owners, the replica's owner wins, because it was first.</summary>
internal static class PodCidrMerge
{
    public static PodCidr.State Merge(StateMerge<PodCidr.State> merge)
    {
        var (replica, stored) = (merge.Replica, merge.Stored);
        var source = replica.Source ?? stored.Source;
        var ranges = replica.ClusterCidrs.Union(stored.ClusterCidrs.Where(s => !replica.ClusterCidrs.Any(r => r.Cidr.Overlaps(s.Cidr))));
        var assigned = merge.MergeEntries(s => s.Assigned, assignment => [.. assignment.Cidrs], (kept, lost) => kept.Node == lost.Node ? null
            : $"pod CIDR {string.Join(", ", kept.Cidrs.Intersect(lost.Cidrs))} was assigned to node {kept.Node} and to node {lost.Node}; "
                + $"{kept.Node} keeps it: recreate the pods on {lost.Node}");

        // The store may have been started again with another block size, and such blocks can overlap without being equal.
        foreach (var assignment in source == PodCidr.SourceFabric ? assigned.Values : [])
        {
            if (assignment.Cidrs.All(c => ranges.Any(r => r.Cidr.Contains(c) && r.NodePrefixLength == c.PrefixLength)))
                continue;
            assigned = assigned.Remove(assignment.Uid);
            merge.Conflicts.Add(
                $"pod CIDR {string.Join(", ", assignment.Cidrs)} does not fit {string.Join(", ", ranges)}: recreate the pods on node {assignment.Node}");
        }

        var quarantined = merge.MergeEntries(s => s.Quarantined).RemoveRange(assigned.Values.SelectMany(assignment => assignment.Cidrs));
        return PodCidrAllocator.ClearLowWarnings(
            new PodCidr.State(source, ranges, assigned, quarantined, replica.FamiliesRunningLow.Union(stored.FamiliesRunningLow)));
    }
}
