using System.Collections.Immutable;
using Fabric.CommandLine.Sources;
using Fabric.Diagnosis;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ui.Journals;

namespace Fabric.Ui.Reach;

/// <summary>Searches increasingly long periods of the journals until it finds the cause of a packet's verdict.</summary>
/// <remarks>
/// Periods are aligned to the hour, so dragging the timeline within an hour starts no new search, and the same URL gives the same result. Use it on the
/// Blazor circuit's synchronization context. <paramref name="changed"/> is called there too, except for progress updates.
/// </remarks>
/// <param name="at">The moment that is to be explained.</param>
internal sealed class CauseSearch(JournalSource journals, ClusterIndex cluster, ReachQuery query, DateTimeOffset at, Action changed) : IDisposable
{
    private static readonly TimeSpan s_hour = TimeSpan.FromHours(1);

    private readonly CancellationTokenSource _cancellation = new();
    private readonly Dictionary<(NodeName Node, long Ordering), bool> _confirmed = [];
    private readonly DateTimeOffset _hour = HourOf(at);
    private ImmutableArray<NodeJournal> _nodes;

    /// <summary>The index of the first of the <see cref="ReachQuery.LookBackSpans"/> to search. Shorter ones did not contain the cause.</summary>
    private int _firstSpan;

    public Task Completion { get; private set; } = Task.CompletedTask;

    public WhyResult? Result { get; private set; }

    public ImmutableArray<VerdictPeriod> Periods { get; private set; } = [];

    /// <summary>The label of the period being searched; null if no search is running.</summary>
    public string? CurrentSpan { get; private set; }

    /// <summary>The percentage of that period that has been searched.</summary>
    public int Progress { get; private set; }

    public bool IsConfirming { get; private set; }

    public static DateTimeOffset HourOf(DateTimeOffset time) => new(time.Ticks - time.Ticks % s_hour.Ticks, time.Offset);

    public bool Covers(ReachQuery other, DateTimeOffset moment) => other == query && HourOf(moment) == _hour;

    /// <summary>Whether the searched journals have grown since. Other journals don't count, because in a large cluster some are always growing.</summary>
    public bool IsStale => _nodes.IsDefault || !_nodes.All(journals.Nodes.Contains);

    /// <summary>Starts the search, or restarts it if new events may have changed the result.</summary>
    public void Start()
    {
        if (Completion.IsCompleted && !_cancellation.IsCancellationRequested && IsStale && Result is not { Until: not null })
            Completion = SearchAsync();
    }

    /// <summary>Whether replaying the packet in a real Open vSwitch confirmed a simulated verdict change; null if it was not checked.</summary>
    public bool? IsConfirmed(WhyFlip change) => _confirmed.TryGetValue((change.Node, change.Ordering), out var agrees) ? agrees : null;

    /// <summary>Cancels the search, and keeps the results so far.</summary>
    public void Stop() => _cancellation.Cancel();

    public void Dispose()
    {
        _cancellation.Cancel();
        _cancellation.Dispose();
    }

    private async Task SearchAsync()
    {
        var cancellationToken = _cancellation.Token;
        try
        {
            var packet = query.ToPacketQuery();
            var nodes = _nodes = await RelevantNodes.FindAsync(cluster, packet, at, cancellationToken);
            var newest = nodes.Max(n => n.History.Extent.LastTime!.Value);
            var until = _hour + 2 * s_hour;
            var oldest = nodes.Max(n => n.History.Extent.FirstTime!.Value);
            foreach (var (span, (_, label, length)) in ReachQuery.LookBackSpans.Index().Skip(_firstSpan)
                .Where(s => query.LookBack is null || s.Item.Name == query.LookBack))
            {
                (CurrentSpan, Progress, _firstSpan) = (label, 0, span);
                changed();
                var since = length is { } lookBack ? _hour - lookBack : DateTimeOffset.MinValue;
                await using var set = await JournalSet.OpenAsync(nodes.Select(n => n.History.Path), cancellationToken);
                var (from, to) = (since > oldest ? since : oldest, until < newest ? until : newest);
                var end = until < newest ? new EventBound(null, until) : null;
                var whyQuery = await Task.Run(() => WhyQuery.RunAsync(
                    set, packet, new EventBound(null, since), end, cancellationToken, time => ReportProgress(time, from, to)), cancellationToken);
                Result = await whyQuery.GetResultAsync(cancellationToken);
                Periods = VerdictPeriod.Of(Result, newest);
                // Stop if the journals reach no further back, or the verdict is explained.
                if (Result.Since > since || VerdictPeriod.Containing(Periods, at) is { IsReachable: true } or { StartedBy: not null })
                {
                    await ConfirmAsync(whyQuery, cancellationToken);
                    break;
                }
            }
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // The search was stopped or disposed.
        }
        finally
        {
            (CurrentSpan, IsConfirming) = (null, false);
        }
        changed();
    }

    /// <summary>Checks the result against Open vSwitch while it is already displayed. Confirmations are kept when the journals grow.</summary>
    private async Task ConfirmAsync(WhyQuery whyQuery, CancellationToken cancellationToken)
    {
        if (Result!.Flips.IsEmpty || IsConfirmed(Result.Flips[^1]) is not null)
            return;
        (CurrentSpan, IsConfirming) = (null, true);
        changed();
        var confirmed = await Task.Run(() => whyQuery.ConfirmAsync(_ => { }, cancellationToken), cancellationToken);
        foreach (var change in confirmed.Flips.Where(f => f.Confirmed is not null))
            _confirmed[(change.Node, change.Ordering)] = change.Confirmed!.Value;
    }

    private void ReportProgress(DateTimeOffset time, DateTimeOffset from, DateTimeOffset to)
    {
        var percent = (int)Math.Clamp(100 * ((time - from) / (to - from)), 0, 100);
        if (percent == Progress)
            return;
        Progress = percent;
        changed();
    }
}
