using System.Collections.Immutable;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary>Joins the records of several nodes, so that a connection counts once.</summary>
/// <remarks>The source's node knows the Service and the egress rule. The target's node knows the ingress rule, and so the final verdict.</remarks>
public static class TrafficMerge
{
    /// <summary>How much two nodes' timestamps for one connection may differ, because of polling and clock skew.</summary>
    private static readonly TimeSpan s_skew = TimeSpan.FromSeconds(30);

    /// <summary>The interval between two conntrack dumps on the userspace datapath, which limits the precision of a record's time.</summary>
    private static readonly TimeSpan s_pollInterval = TimeSpan.FromSeconds(2);

    /// <returns>One record for each flow, oldest first.</returns>
    public static ImmutableArray<TrafficRecord> Merge(IEnumerable<TrafficRecord> records)
    {
        var joined = records
            .GroupBy(r => (r.Flow.Network, r.Flow.TranslatedSource ?? r.Flow.Source.Address, r.Flow.Target.Address, r.Flow.Protocol, r.Flow.Port))
            .SelectMany(group => Join([.. group]));
        return [.. joined.GroupBy(r => r.Flow).Select(group => group.Aggregate((a, b) => a.Plus(b))).OrderBy(r => r.Last)];
    }

    /// <param name="records">With the same addresses and port. Different pods may have had these addresses.</param>
    private static IEnumerable<TrafficRecord> Join(TrafficRecord[] records)
    {
        if (records.Length == 1)
            return records;
        // A connection that the source's node denied never reached the other node.
        // One that the target's node translated came through no other node.
        var ends = records.ToLookup(r => r.Flow switch
        {
            { Lookup: not null } => Side.Unpaired,
            _ when r.Node == r.Flow.Target.Node => r.Flow.Service is null ? Side.Target : Side.Unpaired,
            { Verdict: TrafficVerdict.Denied } => Side.Unpaired,
            _ => Side.Source,
        });
        var pairs = ends[Side.Source].ToLookup(s => ends[Side.Target].Where(t => AreSame(s, t)).Select(PodPairKey).FirstOrDefault());
        return ends[Side.Unpaired].Concat(pairs[null]).Concat(ends[Side.Target].GroupBy(PodPairKey).SelectMany(t => Join([.. pairs[t.Key]], [.. t])));

        static string PodPairKey(TrafficRecord target) => $"{target.Flow.Source} {target.Flow.Target}";
    }

    private static IEnumerable<TrafficRecord> Join(TrafficRecord[] sources, TrafficRecord[] targets)
    {
        if (sources.Length == 0)
            return targets;
        if (sources.Length == 1 && targets.Length == 1)
        {
            var (sent, received) = (sources[0], targets[0]);
            // If one node has lost some of the counts, the other node's are higher.
            var larger = (sent.Counts.Connections, sent.Counts.TotalBytes).CompareTo((received.Counts.Connections, received.Counts.TotalBytes)) > 0;
            var counted = larger && received.Flow.Verdict != TrafficVerdict.Denied ? sent : received;
            // Only the source's node knows of the attempts that were lost on the way.
            var outcomes = sent.Outcomes == default ? counted.Outcomes : sent.Outcomes with { Stalled = sent.Outcomes.Stalled ?? received.Outcomes.Stalled };
            return [Combine(sent, received, counted with { Outcomes = outcomes, Tcp = TcpStatistics.Sum(sent.Tcp, received.Tcp) })];
        }
        if (targets.Length == 1)
            return sources.Select(sent => Combine(sent, targets[0], sent));
        if (sources.DistinctBy(sent => sent.Flow.Egress).Count() > 1)
            return Apportion(sources, targets);
        // The verdict has changed, and only the target's node can tell the connections apart by it.
        return targets.Select(received => sources.Where(sent => Overlap(sent, received)).ToArray() is { Length: > 0 } overlapping
            ? Combine(WithCommonFields(overlapping), received, received) : received);
    }

    /// <summary>
    /// Distributes the target node's connection counts among the source node's records.
    /// Both nodes' verdicts have changed, not necessarily at the same time. Each target record, strictest first, takes its connections from the source
    /// records of the same period, so that no connection gets the verdict of another period.
    /// </summary>
    private static IEnumerable<TrafficRecord> Apportion(TrafficRecord[] sources, TrafficRecord[] targets)
    {
        var remaining = sources.GroupBy(sent => sent.Flow.Egress)
            .Select(group => group.Aggregate((a, b) => a.Plus(b)) with { Flow = WithCommonFields([.. group]).Flow })
            .ToDictionary(sent => sent, sent => sent.Counts.Connections);
        var unused = remaining.Keys.ToHashSet();
        foreach (var received in targets.OrderByDescending(t => t.Flow.Verdict).ThenBy(t => t.Last - t.First))
        {
            var (closest, rest) = (remaining.Keys.OrderByDescending(sent => OverlapFraction(sent, received)).ToArray(), received.Counts);
            var outcomes = received.Outcomes;
            foreach (var sent in closest)
            {
                if (Math.Min(rest.Connections, remaining[sent]) is not (> 0 and var taken) || !Overlap(sent, received))
                    continue;
                var share = taken == rest.Connections ? rest : ShareOf(rest, taken);
                (remaining[sent], rest) = (remaining[sent] - taken, share == rest ? default : rest.IncreaseSince(share));
                unused.Remove(sent);
                yield return Combine(sent, received, (share == received.Counts ? received : ClampTimeRange(received, sent)) with
                {
                    Counts = share, Outcomes = outcomes,
                });
                outcomes = default;
            }
            // Connections that were only seen open, or that the source's node failed to record.
            if (rest != default)
            {
                unused.Remove(closest[0]);
                yield return Combine(closest[0], received, received with { Counts = rest, Outcomes = outcomes });
            }
        }
        foreach (var sent in unused)
            yield return Combine(sent, targets.MaxBy(received => OverlapFraction(sent, received))!,
                sent with { Counts = sent.Counts with { Connections = 0 }, Outcomes = default });
    }

    /// <summary>The fraction of a record's time range that lies within another's; negative if they do not overlap.</summary>
    private static double OverlapFraction(TrafficRecord part, TrafficRecord other) =>
        (Earlier(part.Last, other.Last) - Later(part.First, other.First) + s_pollInterval) / (part.Last - part.First + s_pollInterval);

    private static TrafficRecord ClampTimeRange(TrafficRecord record, TrafficRecord other)
    {
        var last = Later(record.First, Earlier(record.Last, other.Last));
        return record with { First = Earlier(last, Later(record.First, other.First)), Last = last };
    }

    private static TrafficCounts ShareOf(TrafficCounts counts, long connections)
    {
        return new TrafficCounts(connections, 0, Part(counts.Packets), Part(counts.Bytes), Part(counts.ReplyPackets), Part(counts.ReplyBytes));

        long Part(long all) => (long)((double)all * connections / counts.Connections);
    }

    private static DateTimeOffset Earlier(DateTimeOffset a, DateTimeOffset b) => a < b ? a : b;

    private static DateTimeOffset Later(DateTimeOffset a, DateTimeOffset b) => a > b ? a : b;

    /// <summary>The last record, without the fields in which the other records differ.</summary>
    private static TrafficRecord WithCommonFields(TrafficRecord[] sources)
    {
        var last = sources.MaxBy(s => s.Last)!;
        var client = sources.All(s => s.Flow.Source == last.Flow.Source) || last.Flow.TranslatedSource is not { } node
            ? last.Flow.Source : new TrafficEnd(node, TrafficEndKind.Node, last.Node);
        // The clients may have dialled several addresses of one Service.
        var service = sources.All(s => s.Flow.Service == last.Flow.Service) ? last.Flow.Service
            : last.Flow.Service is { Name: { } name } named && sources.All(s => s.Flow.Service?.Name == name) ? named with { Address = null }
            : null;
        return last with { Flow = last.Flow with { Source = client, Service = service } };
    }

    private static TrafficRecord Combine(TrafficRecord sent, TrafficRecord received, TrafficRecord counted)
    {
        var flow = sent.Flow with { Target = received.Flow.Target.WithDomainsOf(sent.Flow.Target), Ingress = received.Flow.Ingress };
        var decisive = flow.Ingress is null || flow.Egress?.Verdict > flow.Ingress.Verdict ? sent : received;
        // To the source's node, an attempt that the target's policies deny is unanswered.
        var outcomes = flow.Verdict == TrafficVerdict.Denied ? default : counted.Outcomes;
        return counted with { Flow = flow, Node = decisive.Node, Event = decisive.Event, Outcomes = outcomes };
    }

    private static bool AreSame(TrafficRecord sent, TrafficRecord received) => Overlap(sent, received)
        && (sent.Flow.TranslatedSource is not null || MayBeSame(sent.Flow.Source, received.Flow.Source)) && MayBeSame(sent.Flow.Target, received.Flow.Target);

    private static bool MayBeSame(TrafficEnd a, TrafficEnd b) => a.Pod is null || b.Pod is null || (a.Namespace, a.Pod) == (b.Namespace, b.Pod);

    private static bool Overlap(TrafficRecord a, TrafficRecord b) => a.First - s_skew <= b.Last && b.First - s_skew <= a.Last;

    private enum Side
    {
        Source,
        Target,
        Unpaired,
    }
}
