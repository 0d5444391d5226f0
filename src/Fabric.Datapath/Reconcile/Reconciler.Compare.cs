using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Services;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;
using Fabric.Services;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Compares the bridge with the plan: after a lost session, and regularly. Each comparison also looks for groups and ports that others made. The
/// groups are removed, unless drift is only reported; the ports stay and are reported.
/// </summary>
public sealed partial class Reconciler
{
    /// <summary>
    /// An event may be written this much later than what it tells. So the journal may lack what happened shortly before its last event.
    /// </summary>
    private static readonly TimeSpan RecordedWithin = TimeSpan.FromSeconds(1);

    private ImmutableSortedSet<string> _lastForeignPorts = [];

    private async Task ResyncAsync(BridgeEvent.BridgeConfigured bridge, NodeState state, CancellationToken cancellationToken)
    {
        await CompareAsync(bridge, _plan.For(state), Served(state), recordsDrift: false, _lostBecause, cancellationToken);
        await _switch.FlowsRestoredAsync(cancellationToken);
        _needsResync = false;
        Fault = null;
        _patience.Back();
    }

    /// <summary>Reads what is on the bridge, brings it to the plan in one bundle, and records what was done.</summary>
    private async Task CompareAsync(BridgeEvent.BridgeConfigured bridge,
        ImmutableSortedDictionary<PersistenceId, ImmutableArray<PlannedFlow>> plan, ServiceState services, bool recordsDrift, string reason,
        CancellationToken cancellationToken)
    {
        var (missing, foreign) = await CompareAsync(await _switch.DumpGroupsAsync(cancellationToken), services);
        var actual = await _switch.DumpFlowsAsync(null, cancellationToken);
        // Open vSwitch itself adds flows for clients that keep their endpoint of a Service, and takes them away.
        var kept = _kept.Look([.. actual.Where(ServiceGroups.IsLearned)], services);
        actual = [.. actual.Where(f => !ServiceGroups.IsLearned(f))];
        // An audit compares with what was programmed, because the plan may already be newer.
        var wanted = (recordsDrift ? Programmed.All : plan.Values.SelectMany(f => f)).ToImmutableArray();
        var comparison = FlowComparison.Of(actual, wanted);
        var sent = _time.GetUtcNow();
        var repairs = RepairsDrift || !recordsDrift;
        // The groups of a refused Service are sent when it is tried again.
        if (recordsDrift)
            missing = [.. missing.Where(group => !_refusedFlows.Has(FrontendPlan.OwnerOf(group)))];
        var needsChange = repairs && !(comparison.IsEqual && missing.IsEmpty && kept.IsEmpty);
        var (added, groups) = ((ImmutableArray<Flow>)[.. comparison.Missing.Select(f => f.Flow), .. kept], new GroupChange(missing, []));
        if (recordsDrift)
        {
            // If a repair is refused, the pass fails, and the resynchronization that follows isolates the refusal.
            if (needsChange)
                await _switch.ChangeFlowsAsync(comparison.ToRemove, added, groups, cancellationToken);
            else if (!kept.IsEmpty)
                await _switch.ChangeFlowsAsync([], kept, GroupChange.None, cancellationToken);
        }
        else
        {
            var refused = needsChange ? await _sender.SendAsync(comparison.ToRemove, added, groups, plan, cancellationToken) : [];
            plan = RecordRefusals(plan, refused, comparison.Foreign, _fold.State);
            if (!refused.IsEmpty)
            {
                wanted = [.. plan.Values.SelectMany(f => f)];
                comparison = FlowComparison.Of(actual, wanted);
            }
        }
        ConfirmGroups(services);
        await DeleteForeignGroupsAsync(bridge, foreign, missing, repairs, cancellationToken);
        CompareForeignPorts(bridge);
        if (recordsDrift)
        {
            RecordDrift(bridge, comparison, RepairsDrift ? sent : null);
            return;
        }
        if (!_hasRecorded)
            RecordUnwatched(wanted, comparison, sent);
        var recorded = Recorded();
        var cause = CauseOfResync(plan, recorded, comparison);
        Programmed.Reset(plan);
        _hasRecorded = true;
        RecordResync(bridge, wanted, comparison, recorded, reason, sent, cause);
    }

    /// <summary>
    /// Records that history is missing, if the flows are not those that the journal ends with. Nobody wrote down what happened on the bridge between
    /// the previous agent's last event and this agent's first look. The previous agent may have been killed before it recorded its last changes, or
    /// the journal could not be written. Others may have changed flows or restarted Open vSwitch.
    /// </summary>
    private void RecordUnwatched(ImmutableArray<PlannedFlow> wanted, FlowComparison comparison, DateTimeOffset now)
    {
        if (_fold.InheritedUntil is not { } last)
            return;
        var told = _fold.State.Flows.Programmed;
        if (_fold.State.Drift is { } drift)
            told = told.Except(IdsOf(drift.Found.Missing)).Union(IdsOf(drift.Found.Found));
        var there = wanted.Except(comparison.Missing).Concat(comparison.Foreign).Select(f => f.Text.Id).ToImmutableSortedSet();
        if (!there.SetEquals(told))
            RecordLife(new NodeEvent.HistoryMissing(last - RecordedWithin, now, "the flows changed while no agent recorded them"));
    }

    private static IEnumerable<long> IdsOf(ImmutableArray<string> flows) => flows.Select(text => InternedText.Of(text).Id);

    /// <summary>Records drift when it is new, and when it is gone. With <c>--drift report</c> every audit finds the same drift again.</summary>
    private void RecordDrift(BridgeEvent.BridgeConfigured bridge, FlowComparison comparison, DateTimeOffset? repairedAt)
    {
        var finding = comparison.IsEqual ? "" : $"{FlowComparison.Digest([.. comparison.Foreign.Select(f => f.Text.Id)])}"
            + $"{FlowComparison.Digest([.. comparison.Missing.Select(f => f.Text.Id)])}";
        var isNews = !comparison.IsEqual && finding != _lastDrift;
        _lastDrift = RepairsDrift ? "" : finding;
        if (isNews)
            _observer.DriftFound(comparison.Foreign.Length, comparison.Missing.Length, RepairsDrift);
        // Also record what the journal has wrong: the event of an earlier finding may have been lost.
        if (isNews || comparison.IsEqual != _fold.State.Drift is null)
            Record(bridge, comparison.ToDrift(repairedAt), EventCause.None);
    }

    /// <summary>
    /// The flows that the recorder has or will have. After the first comparison only this agent reports to it, so they are the programmed flows. The
    /// journal may be behind that: (1) a change is reported, (2) the recorder can't be recovered, and the change is kept for later, (3) the session
    /// is lost, and the next comparison takes the change back, which the journal does not know, (4) the journal gets the event of (1), and nothing
    /// would ever tell it of (3).
    /// </summary>
    private ImmutableSortedSet<long> Recorded() =>
        _hasRecorded ? Programmed.All.Select(f => f.Text.Id).ToImmutableSortedSet() : _fold.State.Flows.Programmed;

    private void RecordResync(BridgeEvent.BridgeConfigured bridge, ImmutableArray<PlannedFlow> wanted, FlowComparison comparison,
        ImmutableSortedSet<long> recorded, string reason, DateTimeOffset sent, EventCause cause)
    {
        var now = wanted.Select(f => f.Text.Id).ToImmutableSortedSet();
        var foreign = comparison.Foreign.Where(f => !recorded.Contains(f.Text.Id)).ToImmutableArray();
        _lastDrift = "";
        // Record this even if nothing was foreign: drift that an audit had found and left is gone now.
        if (foreign.Length > 0 || _fold.State.Drift is not null)
            Record(bridge, (comparison with { Foreign = foreign, Missing = [] }).ToDrift(sent), EventCause.None);
        if (recorded.SetEquals(now))
        {
            if (!comparison.Missing.IsEmpty)
            {
                Record(bridge, new FlowEvent.FlowsReprogrammed(comparison.Missing.Length, FlowComparison.Digest(now), reason, sent,
                    _time.GetUtcNow()), _fold.Origins.Interruption);
            }
            return;
        }
        var added = now.Except(recorded);
        Record(bridge, new FlowEvent.FlowsChanged([.. recorded.Except(now)], [.. added], reason, sent, _time.GetUtcNow())
        {
            Texts = [.. wanted.Where(f => added.Contains(f.Text.Id)).Select(f => (f.Text.Id, f.Text.Text))],
        }, cause);
    }

    /// <summary>
    /// The cause of what a comparison has changed. What changed in the state since flows were last recorded has its own cause, although only this
    /// comparison brought it to the bridge.
    /// </summary>
    private EventCause CauseOfResync(ImmutableSortedDictionary<PersistenceId, ImmutableArray<PlannedFlow>> plan,
        ImmutableSortedSet<long> recorded, FlowComparison comparison)
    {
        var added = plan.Where(o => o.Value.Any(f => !recorded.Contains(f.Text.Id))).Select(o => o.Key);
        var removed = _fold.Origins.OwnersOf(comparison.Foreign.Where(f => recorded.Contains(f.Text.Id)).Select(f => f.Flow.Cookie));
        return _fold.Origins.Of([.. added.Concat(removed)]);
    }

    private void CompareForeignPorts(BridgeEvent.BridgeConfigured bridge)
    {
        var ports = _switch.ForeignPorts;
        if (ports.SetEquals(_lastForeignPorts))
            return;
        _lastForeignPorts = ports;
        _observer.ForeignPortsFound(ports);
        Record(bridge, new FlowEvent.ForeignPortsFound([.. ports]), EventCause.None);
    }
}
