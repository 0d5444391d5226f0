using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.PodCidr;

namespace Fabric.Cluster;

/// <summary>Records the pod CIDRs that Kubernetes assigned, in node order. A CIDR that overlaps another node's is refused.</summary>
internal static class KubernetesPodCidrs
{
    public static Decision Record(State state, Command.Record record, DateTimeOffset at)
    {
        var events = ImmutableArray.CreateBuilder<IEvent>();
        var refused = ImmutableArray.CreateBuilder<(NodeName, string)>();
        var owners = new Dictionary<Cidr, Assignment>();
        foreach (var existing in state.Assigned.Values)
        {
            foreach (var cidr in existing.Cidrs)
                owners[cidr] = existing;
        }
        var assignedCidrs = owners.Keys.Order().ToList();
        var byNode = state.Assigned.Values.ToLookup(existing => existing.Node);
        var added = new List<Assignment>();
        foreach (var (node, blocks) in record.Nodes.OrderBy(n => n.Node.Node).ThenBy(n => n.Node.Uid, StringComparer.Ordinal))
        {
            ImmutableArray<Cidr> cidrs = [.. blocks.Order()];
            var existing = state.Assigned.GetValueOrDefault(node.Uid);
            if (existing is not null && existing.Node == node.Node && existing.Cidrs.SequenceEqual(cidrs))
                continue;
            if (OutOfRangeError(state, cidrs) is { } outside)
            {
                refused.Add((node.Node, outside));
                continue;
            }
            // A reinstalled machine has another uid, but its Node object still has the pod CIDRs that are recorded for the earlier uid.
            var predecessors = byNode[node.Node].Concat(added.Where(entry => entry.Node == node.Node))
                .Where(entry => entry.Uid != node.Uid && entry.Cidrs.Any(cidr => owners.GetValueOrDefault(cidr) == entry))
                .OrderBy(entry => entry.Cidrs.Min()).ToList();
            var conflicts = cidrs.SelectMany(cidr => Overlapping(assignedCidrs, cidr)).Select(cidr => KeyValuePair.Create(cidr, owners[cidr]))
                .Where(entry => entry.Value.Uid != node.Uid && !predecessors.Contains(entry.Value)).ToList();
            if (conflicts is [var other, ..])
            {
                refused.Add((node.Node, $"{string.Join(", ", cidrs)} overlaps {other.Key}, which node {other.Value.Node} still holds; "
                    + $"if that machine is gone, run fabric node remove {other.Value.Node}"));
                continue;
            }
            if (events.Count + predecessors.Count >= MaxEventsPerCommit)
                return new Decision.Accepted(events.ToImmutable(), new Reply.Recorded(false, refused.ToImmutable()));
            foreach (var predecessor in predecessors)
            {
                Release(predecessor);
                events.Add(new PodCidrEvent.PodCidrFreed(predecessor.Node, predecessor.Uid, predecessor.Cidrs, $"the node continues with uid {node.Uid}", at));
            }
            if (existing is not null)
                Release(existing);
            Assign(new Assignment(node.Node, node.Uid, cidrs));
            events.Add(new PodCidrEvent.PodCidrAssigned(node.Node, node.Uid, cidrs));
        }
        return new Decision.Accepted(events.ToImmutable(), new Reply.Recorded(true, refused.ToImmutable()));

        void Assign(Assignment assignment)
        {
            added.Add(assignment);
            foreach (var cidr in assignment.Cidrs)
            {
                if (assignedCidrs.BinarySearch(cidr) is < 0 and var missing)
                    assignedCidrs.Insert(~missing, cidr);
                owners[cidr] = assignment;
            }
        }

        void Release(Assignment assignment)
        {
            foreach (var cidr in assignment.Cidrs.Where(owners.Remove))
                assignedCidrs.RemoveAt(assignedCidrs.BinarySearch(cidr));
        }
    }

    /// <param name="sorted">Blocks that do not overlap each other.</param>
    private static IEnumerable<Cidr> Overlapping(List<Cidr> sorted, Cidr block)
    {
        var next = sorted.BinarySearch(block) is var found && found < 0 ? ~found : found;
        if (next > 0 && sorted[next - 1].Overlaps(block))
            yield return sorted[next - 1];
        while (next < sorted.Count && sorted[next].Overlaps(block))
            yield return sorted[next++];
    }

    /// <summary>Describes the blocks outside the cluster CIDRs, or returns null. Their packets would be masqueraded or dropped as non-pod traffic.</summary>
    private static string? OutOfRangeError(State state, ImmutableArray<Cidr> cidrs)
    {
        var outside = cidrs.Where(c => !state.ClusterCidrs.Any(r => r.Cidr.Contains(c))).ToList();
        return outside.Count == 0
            ? null
            : $"spec.podCIDRs {string.Join(", ", outside)} lies outside the cluster CIDR "
                + $"{string.Join(", ", state.ClusterCidrs.Select(c => c.Cidr))}: --cluster-cidr must be kube-controller-manager's --cluster-cidr";
    }
}
