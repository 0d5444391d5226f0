using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>Records in the journal what the reconciler has found and done, each change of flows with its cause.</summary>
/// <param name="detachedEarly">The correlation ids of the DELs that are not journalled yet.</param>
internal sealed class ReconcileLog(
    NodeProjection projection, IEntityHost host, IReadOnlyDictionary<AttachmentId, CorrelationId> detachedEarly, TimeProvider time, IReconcileObserver observer)
{
    private const int MaxListedGroups = 20;

    /// <summary>The maximum delay between a change and its event. The journal may lack changes made this long before its last event.</summary>
    private static readonly TimeSpan MaxRecordDelay = TimeSpan.FromSeconds(1);

    private ImmutableSortedSet<string> _lastForeignPorts = [];
    private string _lastGroups = "";
    private string _lastDrift = "";
    private bool _hasRecorded;

    public void RecordChange(BridgeEvent.BridgeConfigured bridge, FlowChange change, DateTimeOffset sent, EventCause cause) =>
        Record(bridge, new FlowEvent.FlowsChanged(
            [.. change.Removed.Select(f => f.Text.Id)], [.. change.Added.Select(f => f.Text.Id)], DescribeOwners(change), sent, time.GetUtcNow())
        {
            // Include the texts of removed flows: compaction may drop the event that first stored them before it drops this one.
            Texts = [.. change.Added.Concat(change.Removed).Select(f => (f.Text.Id, f.Text.Text))],
        }, cause);

    public void RecordRestoredPorts(IReadOnlyList<AttachmentId> attachments)
    {
        observer.PortsRestored(attachments);
        foreach (var attachment in attachments)
            host.Tell(Port.Id(attachment), new Port.Command.LinkRepaired(["its port was missing from the bridge"]), CorrelationId.None);
    }

    /// <summary>Records groups and ports that Fabric did not create. With <c>--drift report</c> every audit finds them, so only changes count.</summary>
    public void RecordForeign(BridgeEvent.BridgeConfigured bridge, List<GroupDescription> groups, bool areRemoved, ImmutableSortedSet<string> ports)
    {
        var finding = string.Join('\n', groups);
        if (groups.Count > 0 && finding != _lastGroups)
        {
            observer.ForeignGroupsFound(groups.Count, areRemoved);
            Record(bridge, new FlowEvent.ForeignGroupsFound(groups.Count, [.. groups.Take(MaxListedGroups).Select(g => g.ToString())], areRemoved),
                EventCause.None);
        }
        _lastGroups = areRemoved ? "" : finding;
        if (ports.SetEquals(_lastForeignPorts))
            return;
        _lastForeignPorts = ports;
        observer.ForeignPortsFound(ports);
        Record(bridge, new FlowEvent.ForeignPortsFound([.. ports]), EventCause.None);
    }

    /// <summary>
    /// Records a history gap, from the previous agent's last event to this agent's first dump, if the bridge's flows differ from the journal's. The
    /// previous agent may have been killed or unable to write, or another program may have changed flows or restarted Open vSwitch.
    /// </summary>
    private void RecordHistoryGap(ImmutableArray<PlannedFlow> desired, FlowComparison comparison, DateTimeOffset now)
    {
        if (projection.PreviousRunEnd is not { } last)
            return;
        var recorded = projection.State.Flows.Programmed;
        if (projection.State.Drift is { } drift)
            recorded = recorded.Except(IdsOf(drift.Found.Missing)).Union(IdsOf(drift.Found.Found));
        var installed = desired.Except(comparison.Missing).Concat(comparison.Foreign).Select(f => f.Text.Id).ToImmutableSortedSet();
        if (!installed.SetEquals(recorded))
            Record(new NodeEvent.HistoryMissing(last - MaxRecordDelay, now, "the flows changed while no agent recorded them"));
    }

    private static IEnumerable<long> IdsOf(ImmutableArray<string> flows) => flows.Select(text => InternedText.Of(text).Id);

    /// <summary>Records drift when it is new, and when it is gone. With <c>--drift report</c> every audit finds the same drift again.</summary>
    public void RecordDrift(BridgeEvent.BridgeConfigured bridge, FlowComparison comparison, DateTimeOffset? repairedAt)
    {
        var finding = comparison.IsEqual ? "" : $"{FlowComparison.Digest([.. comparison.Foreign.Select(f => f.Text.Id)])}"
            + $"{FlowComparison.Digest([.. comparison.Missing.Select(f => f.Text.Id)])}";
        var isNew = !comparison.IsEqual && finding != _lastDrift;
        _lastDrift = repairedAt is not null ? "" : finding;
        if (isNew)
            observer.DriftFound(comparison.Foreign.Length, comparison.Missing.Length, repairedAt is not null);
        // Also record if the journal disagrees about whether there is drift, because an earlier event may have been lost.
        if (isNew || comparison.IsEqual != projection.State.Drift is null)
            Record(bridge, comparison.ToDrift(repairedAt), EventCause.None);
    }

    /// <summary>Records the changes made by a resynchronization.</summary>
    /// <param name="before">The flows that were programmed before it.</param>
    /// <remarks>
    /// Only the first resynchronization compares with the journal. Later ones compare with <paramref name="before"/>, which the recorder has received
    /// or will receive, because the journal may lag: (1) a change is sent to the recorder, (2) the recorder fails to recover, and the change stays
    /// queued, (3) a resynchronization reverts the change, and sees no difference from the journal, (4) the change is journalled, but its reversal
    /// never is.
    /// </remarks>
    public void RecordResync(
        BridgeEvent.BridgeConfigured bridge, Plan plan, IEnumerable<PlannedFlow> before, FlowComparison comparison, string reason, DateTimeOffset sent)
    {
        ImmutableArray<PlannedFlow> desired = [.. plan.Values.SelectMany(f => f)];
        if (!_hasRecorded)
            RecordHistoryGap(desired, comparison, sent);
        var recorded = _hasRecorded ? before.Select(f => f.Text.Id).ToImmutableSortedSet() : projection.State.Flows.Programmed;
        var cause = CauseOfResync(plan, recorded, comparison);
        _hasRecorded = true;
        var desiredIds = desired.Select(f => f.Text.Id).ToImmutableSortedSet();
        var foreign = comparison.Foreign.Where(f => !recorded.Contains(f.Text.Id)).ToImmutableArray();
        _lastDrift = "";
        // Record this even if nothing was foreign: drift that an audit had found and left is gone now.
        if (foreign.Length > 0 || projection.State.Drift is not null)
            Record(bridge, (comparison with { Foreign = foreign, Missing = [] }).ToDrift(sent), EventCause.None);
        if (recorded.SetEquals(desiredIds))
        {
            if (!comparison.Missing.IsEmpty)
            {
                Record(bridge, new FlowEvent.FlowsReprogrammed(comparison.Missing.Length, FlowComparison.Digest(desiredIds), reason, sent,
                    time.GetUtcNow()), projection.Origins.ResyncCause);
            }
            return;
        }
        var added = desiredIds.Except(recorded);
        Record(bridge, new FlowEvent.FlowsChanged([.. recorded.Except(desiredIds)], [.. added], reason, sent, time.GetUtcNow())
        {
            Texts = [.. desired.Where(f => added.Contains(f.Text.Id)).Select(f => (f.Text.Id, f.Text.Text))],
        }, cause);
    }

    /// <summary>The cause of a resynchronization's changes. Flows that changed because the state did are attributed to that event, not to the outage.</summary>
    private EventCause CauseOfResync(Plan plan, ImmutableSortedSet<long> recorded, FlowComparison comparison)
    {
        var added = plan.Where(o => o.Value.Any(f => !recorded.Contains(f.Text.Id))).Select(o => o.Key);
        var removed = projection.Origins.OwnersOf(comparison.Foreign.Where(f => recorded.Contains(f.Text.Id)).Select(f => f.Flow.Cookie));
        return projection.Origins.CauseOf([.. added.Concat(removed)]);
    }

    /// <summary>The cause of a change of flows. For a CNI DEL that is not journalled yet, only the request's correlation id is known.</summary>
    public EventCause CauseOf(ImmutableArray<PersistenceId> owners) =>
        owners is [{ Kind: Port.PersistenceKind } port, ..] && detachedEarly.TryGetValue(AttachmentId.Parse(port.Key), out var request)
            ? new EventCause(request, null)
            : projection.Origins.CauseOf(owners);

    private static string DescribeOwners(FlowChange change) =>
        change.Owners.Length <= 3 ? string.Join(", ", change.Owners) : $"{change.Owners[0]} and {change.Owners.Length - 1} others";

    private void Record(BridgeEvent.BridgeConfigured bridge, FlowEvent e, EventCause cause) =>
        host.Tell(FlowRecorder.Id(bridge.Bridge), new FlowRecorder.Record(e), cause.Correlation, cause.Causation);

    public void Record(NodeEvent e)
    {
        if (projection.State.Agent is { } agent)
            host.Tell(AgentLifecycle.Id(agent.Node), new AgentLifecycle.Record(e), CorrelationId.None);
    }
}
