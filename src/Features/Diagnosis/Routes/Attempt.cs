using Fabric.FlowRecords;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>A sample of a flow's connection attempts with one outcome, as recorded by one node.</summary>
/// <param name="Outcome">Null if a policy denied them.</param>
internal sealed record Attempt(NodeName Node, TrafficFlow Flow, TrafficOutcome? Outcome, DateTimeOffset Time, long Count)
{
    /// <summary>How much the times of an attempt and of its cause may differ, because of polling and a proxy's delay.</summary>
    public static TimeSpan Tolerance { get; } = TimeSpan.FromSeconds(5);

    /// <summary>The maximum gap between the failures of one incident. After this time without a failure, the incident has ended.</summary>
    public static TimeSpan MaxGap { get; } = TimeSpan.FromMinutes(5);

    private const byte Icmpv6 = 58;

    /// <summary>The time of the flow's previous sample, if the outcome has been the same since. It may precede the time range.</summary>
    public DateTimeOffset? PreviousTime { get; private init; }

    /// <summary>Identifies the sample: the time of its minute's first attempt, and whether it represents the first or the last attempt.</summary>
    private (DateTimeOffset First, bool IsLast) SampleId { get; init; }

    /// <summary>Set in a sample of a flow's TCP statistics, which counts no attempts.</summary>
    public TcpBucket? Tcp { get; private init; }

    /// <summary>Whether it describes a connection that was established, perhaps long ago.</summary>
    public bool IsAfterHandshake =>
        Tcp is not null || Outcome is TrafficOutcome.Reset or TrafficOutcome.Closed or TrafficOutcome.NoReply or TrafficOutcome.Stalled;

    /// <summary>Whether <c>--probe</c> made it in the client's name. Its count is 0.</summary>
    public bool IsProbe { get; init; }

    public bool IsSuccess => Outcome == TrafficOutcome.Established;

    public PacketProtocol Protocol => Flow.Protocol == Icmpv6 ? PacketProtocol.Icmp : (PacketProtocol)Flow.Protocol;

    public ushort RequestedPort => Flow.Service?.Port ?? Flow.Port;

    /// <summary>Sums attempts without duplicates. The same sample may be passed several times, and a later read may have a higher count.</summary>
    public static long CountDistinct(IEnumerable<Attempt> attempts) =>
        attempts.GroupBy(a => (a.Node, a.Flow, a.Outcome, a.SampleId), a => a.Count).Sum(counts => counts.Max());

    public static IEnumerable<List<Attempt>> SplitAtGaps(IEnumerable<Attempt> failures)
    {
        var burst = new List<Attempt>();
        foreach (var failure in failures)
        {
            if (burst is [.., var last] && failure.Time - last.Time > MaxGap)
            {
                yield return burst;
                burst = [];
            }
            burst.Add(failure);
        }
        yield return burst;
    }

    public static IEnumerable<Attempt> Extract(IEnumerable<KeyValuePair<NodeName, NodeAttempts>> nodes, EvidenceQuery range) =>
        from sample in ProxyRefusals.Without([.. SamplesOf(nodes)])
        // A short range may lie between two samples of one ongoing failure. Move the later sample into the range, so that the failure is seen.
        let attempt = !sample.IsSuccess && sample.PreviousTime < range.Since && sample.Time > range.Until ? sample with { Time = range.Until.Value } : sample
        where attempt.Time >= range.Since && !(attempt.Time > range.Until) && Enum.IsDefined(attempt.Protocol)
        orderby attempt.Time
        select attempt;

    public static IEnumerable<Attempt> ExtractTcp(IEnumerable<KeyValuePair<NodeName, NodeAttempts>> nodes, EvidenceQuery range) =>
        from node in nodes
        from flow in node.Value.Flows
        from bucket in flow.Tcp ?? []
        where bucket.Last >= range.Since && !(bucket.First > range.Until)
        let time = bucket.Last > range.Until ? range.Until!.Value : bucket.Last
        select new Attempt(node.Key, flow.Flow, TrafficOutcome.Established, time, 0) { Tcp = bucket };

    private static IEnumerable<Attempt> SamplesOf(IEnumerable<KeyValuePair<NodeName, NodeAttempts>> nodes) =>
        from node in nodes
        from flow in node.Value.Flows
        from sample in SamplesOf(node.Key, flow.Flow, flow.Buckets).Concat(SamplesOf(node.Key, flow.Flow, flow.SocketFailures ?? []))
        orderby sample.Time
        select sample;

    /// <summary>Yields up to two samples per minute. Only the first and last attempts have timestamps, so each represents half of the count.</summary>
    private static IEnumerable<Attempt> SamplesOf(NodeName node, TrafficFlow flow, IEnumerable<AttemptBucket> buckets)
    {
        var halves = from bucket in buckets
                     let total = bucket.Attempts
                     from half in new[] { (Time: total.First, total.Count - total.Count / 2, false), (Time: total.Last, total.Count / 2, true) }
                     orderby half.Time
                     select (bucket.Outcome, total.First, Half: half);
        Attempt? before = null;
        foreach (var (outcome, first, (time, count, isLast)) in halves)
        {
            var isContinuation = isLast && count > 1 || before?.Outcome == outcome && time - before?.Time <= MaxGap;
            yield return before = new Attempt(node, flow, outcome, time, count)
            {
                PreviousTime = isContinuation ? before?.Time : null, SampleId = (first, isLast),
            };
        }
    }
}
