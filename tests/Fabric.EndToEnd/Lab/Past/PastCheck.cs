using System.Collections.Immutable;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>Holds what a node's journal says of the past against what a <see cref="BridgeRecorder"/> saw then.</summary>
internal sealed class PastCheck
{
    /// <summary>The clock of the journal counts milliseconds.</summary>
    private static readonly TimeSpan s_tick = TimeSpan.FromMilliseconds(2);

    private readonly NodeHistory _history;
    private readonly IReadOnlyList<Tampering> _tampered;
    private readonly (long Ordering, DateTimeOffset Sent, DateTimeOffset Confirmed, DateTimeOffset Told)[] _changes;
    private readonly Dictionary<long, (FlowsResult Flows, PortsResult Ports)> _answers = [];

    private readonly (AttachmentId Attachment, DateTimeOffset Told)[] _toldLate;
    private readonly string _node;
    private ImmutableArray<HistoryGap> _gaps = [];

    private PastCheck(string node, NodeHistory history, IReadOnlyList<Tampering> tampered, ImmutableArray<RecordedEvent> events)
    {
        (_node, _history, _tampered) = (node, history, tampered);
        _changes =
        [
            .. from e in events
               let times = e.Event switch
               {
                   FlowEvent.FlowsChanged changed => (changed.SentAt, changed.ConfirmedAt),
                   FlowEvent.FlowsReprogrammed again => (again.SentAt, again.ConfirmedAt),
                   FlowEvent.DriftFound { SentAt: { } sent } => (SentAt: sent, ConfirmedAt: e.Envelope.WallTime),
                   _ => default,
               }
               where times != default
               select (e.Ordering, times.SentAt, times.ConfirmedAt, e.Envelope.Hlc.Time),
        ];
        _toldLate =
        [
            .. from e in events
               where e.Event is PortEvent.DetachRequested detach && detach.Reason.Contains("could not be written", StringComparison.Ordinal)
               select (AttachmentId.Parse(e.Envelope.Stream.Key), e.Envelope.Hlc.Time),
        ];
    }

    /// <summary>Looks at a time when nothing was under way, and equal to the journal's answer to the last flow and port.</summary>
    public int Exact { get; private set; }

    /// <summary>Looks while something changed.</summary>
    public int Moving { get; private set; }

    /// <summary>Looks that saw what somebody had done by hand, before the agent did.</summary>
    public int Tampered { get; private set; }

    /// <summary>Looks at a time of which the journal says that it could not be written.</summary>
    public int InGap { get; private set; }

    /// <summary>What the journal says wrongly.</summary>
    public List<string> Lies { get; } = [];

    public static async Task<PastCheck> OfAsync(
        EndToEndNode node, IReadOnlyList<Tampering> tampered, IEnumerable<BridgeLook> looks)
    {
        await using var history = await NodeHistory.OpenAsync(node.JournalPath, CancellationToken.None);
        var events = ImmutableArray.CreateBuilder<RecordedEvent>();
        await foreach (var e in history.ReadEventsAsync(history.Extent.FirstOrdering, history.Extent.LastOrdering, CancellationToken.None))
            events.Add(e);
        var check = new PastCheck(node.Lab.Name, history, tampered, events.ToImmutable())
        {
            _gaps = await history.ListGapsAsync(CancellationToken.None),
        };
        foreach (var look in looks)
            await check.CheckAsync(look);
        return check;
    }

    public override string ToString() =>
        $"{_node}: {Exact} exact, {Moving} moving, {Tampered} tampered, {InGap} in a gap, {Lies.Count} lies"
        + string.Concat(_gaps.Select(gap => $"\n gap from {gap.From:HH:mm:ss.fff} to {gap.To:HH:mm:ss.fff}: {gap.Reason}"))
        + string.Concat(Lies.Take(6).Select(lie => $"\n {lie}"));

    private async Task CheckAsync(BridgeLook look)
    {
        var moment = await MomentAsync(look.FlowsFrom);
        if ((moment.Gap ?? (await MomentAsync(look.PortsThrough)).Gap) is not null)
        {
            InGap++;
            return;
        }
        var faults = await FlowFaultsAsync(look, moment.Ordering);
        var (isSettled, ports) = await PortFaultsAsync(look);
        faults = [.. faults, .. ports];
        if (faults.Length > 0)
        {
            Lies.Add($"at {look.FlowsFrom:HH:mm:ss.ffffff} to {look.PortsThrough:HH:mm:ss.ffffff}, #{moment.Ordering}:"
                + string.Concat(faults.Take(8).Select(fault => $"\n  {fault}")));
        }
        else if (IsMoving(look))
            Moving++;
        else if (ActiveIn(look).Any())
            Tampered++;
        else if (isSettled)
            Exact++;
    }

    /// <summary>The lines of a dump that an answer stands for.</summary>
    public static ImmutableSortedSet<string> LinesOf(FlowsResult answer) =>
    [
        .. answer.Flows.Select(f => $"cookie={f.Cookie}, {(f.Table > 0 ? $"table={f.Table}, " : "")}priority={f.Priority}"
            + $"{(f.Match.Length > 0 ? "," : "")}{f.Match} actions={f.Actions}"),
    ];

    /// <summary>
    /// At rest the state of that moment; else one between the last change that was confirmed before and the first that was sent after.
    /// </summary>
    private async Task<string[]> FlowFaultsAsync(BridgeLook look, long ordering)
    {
        if (!IsMoving(look))
            return FaultsOf(look, await LinesAtAsync(ordering));
        var first = _changes.Where(c => c.Confirmed < look.FlowsFrom).Select(c => c.Ordering)
            .LastOrDefault(_history.Extent.FirstOrdering);
        string[]? fewest = null;
        // What was told by then may have been found since the last change: drift.
        foreach (var state in _changes.Where(c => c.Ordering > first && c.Sent <= look.FlowsThrough).Select(c => c.Ordering)
            .Prepend(Math.Max(first, ordering)))
        {
            var faults = FaultsOf(look, await LinesAtAsync(state));
            if (fewest is null || faults.Length < fewest.Length)
                fewest = faults;
        }
        return fewest!;
    }

    private string[] FaultsOf(BridgeLook look, ImmutableSortedSet<string> told)
    {
        var known = ActiveIn(look).ToLookup(t => t.IsAdded, t => t.Flow);
        return
        [
            .. look.Flows.Except(told).Except(known[true]).Select(flow => $"was there, and is not told of: {flow}"),
            .. told.Except(look.Flows).Except(known[false]).Select(flow => $"is told of, and was not there: {flow}"),
        ];
    }

    private async Task<(bool IsSettled, string[] Faults)> PortFaultsAsync(BridgeLook look)
    {
        var before = (await PortsAtAsync(look.FlowsThrough - s_tick)).Ports;
        var after = (await PortsAtAsync(look.PortsThrough + s_tick)).Ports;
        var ready = before.Where(p => p.Stage == "ready" && !IsToldLate(p, look)).Select(NumberOf)
            .Intersect(after.Where(p => p.Stage == "ready").Select(NumberOf)).ToImmutableSortedDictionary(p => p.Name, p => p.Number);
        var known = before.Concat(after).Select(p => p.HostInterface?.Value).ToHashSet();
        var pods = look.Ports.Where(p => p.Key is not (EndToEndNode.Gateway or "fabric-tunnel")).ToArray();
        return (ready.Count == before.Length && ready.Count == after.Length,
        [
            .. ready.Where(p => look.Ports.GetValueOrDefault(p.Key) != p.Value)
                .Select(p => $"port {p.Value}, {p.Key}, is told of, and was not there"),
            .. pods.Where(p => !known.Contains(p.Key)).Select(p => $"port {p.Value}, {p.Key}, was there, and is not told of"),
        ]);
    }

    /// <summary>The journal says itself that the port was gone before it could be told: right after a gap.</summary>
    private bool IsToldLate(PortEntry port, BridgeLook look) => _toldLate.Any(
        late => late.Attachment == new AttachmentId(port.Container, port.IfName) && late.Told >= look.FlowsThrough
            && _gaps.Any(gap => gap.From <= look.FlowsThrough && gap.To > late.Told - TimeSpan.FromSeconds(3)));

    private static (string Name, int Number) NumberOf(PortEntry port) => (port.HostInterface!.Value.Value, port.OfPort!.Value.Value);

    private async Task<PortsResult> PortsAtAsync(DateTimeOffset time) =>
        (await AtAsync((await MomentAsync(time)).Ordering)).Ports;

    private Task<Moment> MomentAsync(DateTimeOffset time) => _history.FindMomentAsync(new EventBound(null, time), CancellationToken.None);

    private async Task<ImmutableSortedSet<string>> LinesAtAsync(long ordering) => LinesOf((await AtAsync(ordering)).Flows);

    private async Task<(FlowsResult Flows, PortsResult Ports)> AtAsync(long ordering)
    {
        if (!_answers.TryGetValue(ordering, out var known))
        {
            var past = await HistoricalResults.CreateAsync(_history, new EventBound(ordering, null), CancellationToken.None);
            _answers[ordering] = known = (await past.GetFlowsAsync(CancellationToken.None), await past.GetPortsAsync(CancellationToken.None));
        }
        return known;
    }

    private bool IsMoving(BridgeLook look) =>
        _changes.Any(c => c.Sent <= look.FlowsThrough + s_tick && c.Told >= look.FlowsFrom - s_tick);

    private IEnumerable<Tampering> ActiveIn(BridgeLook look) =>
        _tampered.Where(t => t.From <= look.FlowsThrough && t.Until >= look.FlowsFrom);
}
