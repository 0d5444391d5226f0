using Fabric.Messages;

namespace Fabric.History;

/// <summary>A packet's outcome, valid from one moment on.</summary>
/// <param name="Flip">The event that caused this outcome; null for the initial outcome.</param>
public sealed record ReplayedOutcome(Exchange Exchange, VerdictFlip? Flip)
{
    public DateTimeOffset From { get; init; } = Flip?.Event.Envelope.Hlc.Time ?? DateTimeOffset.MinValue;
}

/// <summary>
/// Evaluates many packets in one pass over the journals. Unlike <see cref="VerdictReplay"/>, it also reports when only the reason for a verdict changes.
/// </summary>
public static class RuleReplay
{
    /// <param name="since">The start of the replay. A journal that begins later contributes its oldest state.</param>
    /// <returns>For each packet its results, oldest first.</returns>
    public static async Task<Dictionary<PacketQuery, List<ReplayedOutcome>>> RunAsync(IEnumerable<NodeHistory> histories, IEnumerable<PacketQuery> packets,
        DateTimeOffset since, DateTimeOffset? until, CancellationToken cancellationToken)
    {
        var timelines = new List<NodeTimeline>();
        try
        {
            foreach (var history in histories)
            {
                var first = await history.FirstStateTimeAsync(cancellationToken);
                if (until < first)
                    continue;
                var from = await history.FindMomentAsync(new EventBound(null, first > since ? first : since), cancellationToken);
                var through = until is null ? null : await history.FindMomentAsync(new EventBound(null, until), cancellationToken);
                timelines.Add(await NodeTimeline.StartAsync(history, from, through, cancellationToken));
            }
            return timelines.Count == 0 ? [] : await ReplayAsync(timelines, [.. packets.Distinct()], cancellationToken);
        }
        finally
        {
            foreach (var timeline in timelines)
                await timeline.DisposeAsync();
        }
    }

    private static async Task<Dictionary<PacketQuery, List<ReplayedOutcome>>> ReplayAsync(
        List<NodeTimeline> timelines, PacketQuery[] packets, CancellationToken cancellationToken)
    {
        var (simulator, latest) = (new ExchangeSimulator(new RecordedTracer()), new Exchange[packets.Length]);
        var results = new Dictionary<PacketQuery, List<ReplayedOutcome>>();
        foreach (var (index, packet) in packets.Index())
            results[packet] =
                [new ReplayedOutcome(latest[index] = await simulator.SimulateAsync(VerdictReplay.NodesOf(timelines), packet, cancellationToken), null)];
        while (VerdictReplay.Earliest(timelines) is { } timeline)
        {
            var (e, before) = (timeline.Next!, timeline.Node);
            await timeline.ApplyAsync(cancellationToken);
            foreach (var (index, packet) in packets.Index())
            {
                if (!VerdictReplay.MayChangeVerdict(e.Event, before, timeline, latest[index], packet))
                    continue;
                var (nodes, last) = (VerdictReplay.NodesOf(timelines), latest[index]);
                var current = latest[index] = await simulator.SimulateAsync(nodes, packet, cancellationToken);
                if (current.ToString() != last.ToString())
                    results[packet].Add(new(current,
                        new VerdictFlip(timeline.History, timeline.Node, e, last, current, nodes.Replace(timeline.Node, before), nodes, false)));
            }
        }
        // The reason for a drop can change without a flow change, which the loop above skips. So trace the failing packets again in the final state.
        foreach (var (packet, outcomes) in results.Where(result => !result.Value[^1].Exchange.IsAnswered))
            outcomes[^1] = outcomes[^1] with { Exchange = await simulator.SimulateAsync(VerdictReplay.NodesOf(timelines), packet, cancellationToken) };
        return results;
    }
}
