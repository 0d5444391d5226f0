using System.Collections.Immutable;
using System.Globalization;
using Fabric.Actors;
using Fabric.Messages;
using static Fabric.Cluster.PodCidr;

namespace Fabric.Cluster;

/// <summary>Allocates pod CIDRs (blocks) to nodes in name order. A node gets its previous block, or else the lowest free one of each family.</summary>
internal static class PodCidrAllocator
{
    public static Decision Assign(State state, Command.Assign command)
    {
        var blocks = new FreeBlocks(state, command.Reusable, command.Reported);
        var events = ImmutableArray.CreateBuilder<IEvent>();
        var waiting = ImmutableArray.CreateBuilder<NodeName>();
        var seenUids = new HashSet<string>(StringComparer.Ordinal);
        var shortage = state.ClusterCidrs.IsEmpty ? "no cluster CIDR is configured" : null;
        foreach (var node in command.Nodes.OrderBy(n => n.Node).ThenBy(n => n.Uid, StringComparer.Ordinal))
        {
            var existing = state.Assigned.GetValueOrDefault(node.Uid);
            if (!seenUids.Add(node.Uid))
            {
                waiting.Add(node.Node);
                shortage ??= $"node {node.Node} has the uid {node.Uid} of another node: was its state directory copied?";
                continue;
            }
            if (events.Count == MaxEventsPerCommit)
                return new Decision.Accepted(events.ToImmutable(), new Reply.Assigned(false, waiting.ToImmutable(), shortage));
            var cidrs = blocks.AllocateMissing(existing?.Cidrs ?? [], node);
            if (cidrs.IsEmpty)
                waiting.Add(node.Node);
            else if (existing is null || existing.Node != node.Node || !existing.Cidrs.SequenceEqual(cidrs))
                events.Add(new PodCidrEvent.PodCidrAssigned(node.Node, node.Uid, cidrs));
        }
        var reason = waiting.Count == 0 ? null : shortage ?? blocks.DescribeExhaustion();
        events.AddRange(UsageWarnings(state, events));
        return reason is not null && events.Count == 0
            ? Decision.Reject(RejectionCode.PodCidrsExhausted, $"no pod CIDR for {Names(waiting)}: {reason}")
            : new Decision.Accepted(events.ToImmutable(), new Reply.Assigned(true, waiting.ToImmutable(), reason));
    }

    /// <summary>A warning event for each family whose usage has reached <see cref="UsageWarningPercent"/> percent, unless it was already reported.</summary>
    private static IEnumerable<IEvent> UsageWarnings(State state, IEnumerable<IEvent> assigned)
    {
        var after = state.Assigned.SetItems(assigned.Cast<PodCidrEvent.PodCidrAssigned>()
            .Select(e => KeyValuePair.Create(e.NodeUid, new Assignment(e.Node, e.NodeUid, e.Cidrs))));
        foreach (var isV6 in state.ClusterCidrs.Select(c => c.Cidr.IsV6).Distinct().Order().ToList())
        {
            var (used, blocks) = Usage(state.ClusterCidrs, after, isV6);
            if (IsLow(used, blocks) && !state.FamiliesRunningLow.Contains(isV6))
            {
                yield return new PodCidrEvent.PodCidrRunningLow(
                    isV6, [.. state.ClusterCidrs.Where(c => c.Cidr.IsV6 == isV6).Select(c => c.Cidr)], used, blocks);
            }
        }
    }

    /// <summary>Clears the warning of each family that no longer runs low.</summary>
    public static State ClearLowWarnings(State state) => state with
    {
        FamiliesRunningLow =
            [.. state.FamiliesRunningLow.Where(v6 => Usage(state.ClusterCidrs, state.Assigned, v6) is var (used, blocks) && IsLow(used, blocks))],
    };

    private static (long Used, long Blocks) Usage(
        ImmutableSortedSet<ClusterCidr> ranges, ImmutableSortedDictionary<string, Assignment> assigned, bool isV6) => (
        assigned.Values.Sum(a => a.Cidrs.Count(c => c.IsV6 == isV6)),
        ranges.Where(r => r.Cidr.IsV6 == isV6).Sum(r => (long)r.Blocks));

    private static bool IsLow(long used, long blocks) => used * 100 >= blocks * UsageWarningPercent;

    private static string Names(ImmutableArray<NodeName>.Builder nodes)
    {
        const int MaxShown = 10;
        var names = string.Join(", ", nodes.Take(MaxShown));
        return nodes.Count > MaxShown ? $"{names} and {nodes.Count - MaxShown} more nodes" : names;
    }

    /// <summary>Allocates blocks that are neither assigned nor quarantined. An instance serves one command.</summary>
    private sealed class FreeBlocks
    {
        private readonly State _state;
        private readonly HashSet<Cidr> _taken = [];
        private readonly HashSet<Cidr> _allocated = [];
        private readonly ImmutableArray<bool> _families;
        private readonly Dictionary<Cidr, UInt128> _next = [];
        private readonly Dictionary<(string Uid, bool IsV6), Cidr> _former = [];
        private readonly Dictionary<(NodeName Node, bool IsV6), Cidr> _reserved = [];
        private readonly int _quarantined;

        public FreeBlocks(State state, ImmutableSortedDictionary<Cidr, QuarantineEntry> reusable, ImmutableSortedDictionary<Cidr, NodeName> reported)
        {
            _state = state;
            _families = [.. state.ClusterCidrs.Select(c => c.Cidr.IsV6).Distinct().Order()];
            foreach (var held in state.Assigned.Values)
                _taken.UnionWith(held.Cidrs);
            foreach (var (cidr, quarantine) in state.Quarantined)
            {
                _former[(quarantine.Uid, cidr.IsV6)] = cidr;
                if (reusable.GetValueOrDefault(cidr) != quarantine && _taken.Add(cidr))
                    _quarantined++;
            }
            foreach (var (cidr, node) in reported.Where(r => !state.Quarantined.ContainsKey(r.Key)))
            {
                if (state.ClusterCidrs.Any(range => range.Cidr.Contains(cidr) && range.NodePrefixLength == cidr.PrefixLength) && _taken.Add(cidr))
                    _reserved[(node, cidr.IsV6)] = cidr;
            }
        }

        /// <summary>
        /// Returns the node's blocks, plus one for each missing family. A new node gets all families or none: otherwise pods would start with only one of
        /// their addresses, and never get the other.
        /// </summary>
        public ImmutableArray<Cidr> AllocateMissing(ImmutableArray<Cidr> current, NodeRef node)
        {
            var missing = _families.Where(v6 => !current.Any(c => c.IsV6 == v6)).ToList();
            var found = missing.Select(v6 => Reserved(node.Node, v6) ?? PreviousBlock(node.Uid, v6) ?? LowestFreeBlock(v6)).ToList();
            if (found.Count == 0 && current.IsEmpty || found.Contains(null))
                return current;
            _taken.UnionWith(found.Select(c => c!.Value));
            _allocated.UnionWith(found.Select(c => c!.Value));
            return [.. current.Concat(found.Select(c => c!.Value)).Order()];
        }

        public string DescribeExhaustion()
        {
            var ranges = _state.ClusterCidrs.Select(c =>
            {
                var taken = _taken.Count(t => c.Cidr.Contains(t));
                return string.Create(CultureInfo.InvariantCulture, $"{c.Cidr} has {c.Blocks} blocks of /{c.NodePrefixLength}, ")
                    + string.Create(CultureInfo.InvariantCulture, $"{taken} of them taken");
            });
            return $"{string.Join("; ", ranges)}; {_quarantined} were freed and are still quarantined. "
                + "Add a cluster CIDR, or remove nodes that are gone";
        }

        // A block that the node reports as in use, but whose assignment the cluster store has lost.
        private Cidr? Reserved(NodeName node, bool v6) => _reserved.TryGetValue((node, v6), out var cidr) && !_allocated.Contains(cidr) ? cidr : null;

        // A node may get its previous block back during the quarantine, because any addresses still in use are its own.
        private Cidr? PreviousBlock(string uid, bool v6) =>
            _former.TryGetValue((uid, v6), out var cidr) && !_allocated.Contains(cidr) ? cidr : null;

        // No block is released during a command, so each search continues where the previous one in its range ended.
        private Cidr? LowestFreeBlock(bool v6)
        {
            foreach (var range in _state.ClusterCidrs.Where(c => c.Cidr.IsV6 == v6))
            {
                var index = _next.GetValueOrDefault(range.Cidr);
                while (index < range.Blocks && _taken.Contains(range.Cidr.Subnet(range.NodePrefixLength, index)))
                    index++;
                _next[range.Cidr] = index;
                if (index < range.Blocks)
                    return range.Cidr.Subnet(range.NodePrefixLength, index);
            }
            return null;
        }
    }
}
