using System.Collections.Immutable;
using Fabric.CommandLine;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Diagnosis;

/// <summary>
/// Finds the events that made a packet pass or fail. The result comes from the journals, and can then be confirmed with a temporary Open vSwitch.
/// </summary>
internal sealed class WhyQuery
{
    // Confirm only the newest verdict changes (flips): a verdict that flaps all night need not be checked a thousand times.
    private const int MaxConfirmed = 5;

    private readonly VerdictHistory _verdicts;
    private readonly EventBound _since;

    private WhyQuery(VerdictHistory verdicts, EventBound since) => (_verdicts, _since) = (verdicts, since);

    /// <param name="until">Null: the journals' end.</param>
    /// <param name="progress">Gets the time up to which the journals are read.</param>
    /// <exception cref="CommandException">A bound is an event number, which is ambiguous with several journals.</exception>
    /// <exception cref="HistoryException">The journals don't cover that time.</exception>
    public static async Task<WhyQuery> RunAsync(JournalSet journals, PacketQuery packet, EventBound since, EventBound? until,
        CancellationToken cancellationToken, Action<DateTimeOffset>? progress = null)
    {
        journals.RequireCommonTime(since);
        journals.RequireCommonTime(until);
        since = await ClampToRetainedAsync(since, journals.Histories, cancellationToken);
        if (until?.Time < since.Time || until?.Ordering < since.Ordering)
            throw new CommandException(ExitCode.Usage, $"the time range from {since} to {until} is empty: name a later end");
        return new WhyQuery(await PacketReplay.BuildHistoryAsync(journals.Histories, packet, since, cancellationToken, until, progress), since);
    }

    /// <summary>Whether the flows ever forwarded the packet to a pod, through a Service, or towards this address.</summary>
    public bool Reaches(IpAddress address) => _verdicts.Flips.Select(flip => flip.After).Append(_verdicts.First).Append(_verdicts.Last)
        .Any(exchange => exchange.Ends?.Target is not null || exchange.Ends?.Connection.Target == address || !exchange.Destination.Findings.IsEmpty);

    /// <summary>Builds the result from the journals, without confirming it in Open vSwitch.</summary>
    public Task<WhyResult> GetResultAsync(CancellationToken cancellationToken) =>
        WhyReport.BuildAsync(_verdicts, _since, ImmutableDictionary<VerdictFlip, bool>.Empty, cancellationToken);

    /// <summary>
    /// Builds the result, and confirms it in a temporary Open vSwitch with the historical flows. Without Open vSwitch, it stays unconfirmed.
    /// </summary>
    /// <param name="warn">Receives the reason if Open vSwitch is unavailable.</param>
    public async Task<WhyResult> ConfirmAsync(Action<string> warn, CancellationToken cancellationToken)
    {
        var confirmed = ImmutableDictionary<VerdictFlip, bool>.Empty;
        if (!_verdicts.Flips.IsEmpty)
        {
            await using var evaluator = await PacketEvaluator.StartScratchSwitchAsync(warn, cancellationToken);
            foreach (var flip in evaluator.UsesOvs ? _verdicts.Flips.TakeLast(MaxConfirmed) : [])
            {
                var before = await evaluator.TraceAsync(flip.NodesBefore, _verdicts.Query, cancellationToken);
                var after = await evaluator.TraceAsync(flip.NodesAfter, _verdicts.Query, cancellationToken);
                confirmed = confirmed.Add(flip, (before.IsAnswered, after.IsAnswered) == (flip.Before.IsAnswered, flip.After.IsAnswered));
            }
        }
        return await WhyReport.BuildAsync(_verdicts, _since, confirmed, cancellationToken);
    }

    /// <summary>
    /// Moves the beginning to the first state that every journal can rebuild: a node may be new, or retention may have dropped its earlier events.
    /// </summary>
    private static async Task<EventBound> ClampToRetainedAsync(
        EventBound since, IReadOnlyList<NodeHistory> histories, CancellationToken cancellationToken)
    {
        foreach (var history in histories)
        {
            if (await history.FirstStateTimeAsync(cancellationToken) is var first && since.Time < first)
                since = new EventBound(null, first);
        }
        return since;
    }
}
