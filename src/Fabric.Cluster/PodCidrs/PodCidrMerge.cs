namespace Fabric.Cluster;

/// <summary>
/// Merges a node's replica of the pod CIDR assignments into a cluster store that has lost data. If a CIDR has two owners, the replica's wins, because it was
/// assigned first.
/// </summary>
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

        // The store may have been reinitialized with another per-node prefix length, and such CIDRs can overlap without being equal.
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
