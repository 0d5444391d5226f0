using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>Programs the plan (the desired flows, by owning entity) and its groups, incrementally or by comparison with a dump of the bridge.</summary>
internal sealed class FlowProgrammer(
    ISwitch ovs, NodeProjection projection, FlowPlan planner, ProgrammedGroups groups, ReconcileLog log, TimeProvider time, IReconcileObserver observer)
{
    private readonly FlowSender _sender = new(ovs, planner);
    private readonly RefusedFlows _refused = new(planner);

    public ProgrammedFlows Programmed { get; } = new();

    public ImmutableArray<FlowRefusal> Refusals { get; private set; } = [];

    /// <summary>Why Open vSwitch refused the attachment's flows, or null.</summary>
    public string? RefusalOf(AttachmentId attachment) => FlowRefusal.Of(attachment, _refused.Parts, projection.State, planner);

    public void RetryRefused() => _refused.RetryAll();

    /// <summary>Sends the difference between what is programmed and the plan, in one bundle.</summary>
    public async Task ApplyChangesAsync(BridgeEvent.BridgeConfigured bridge, NodeState state, CancellationToken cancellationToken)
    {
        var plan = planner.Compute(state);
        var change = Programmed.Diff(_refused.ExcludeFrom(plan));
        var groupChanges = groups.Diff(state, _refused.OwnersToRetry(plan));
        if (change.IsEmpty && groupChanges.Change.IsEmpty)
        {
            RecordRefusals(plan, [], [], state);
            Programmed.Confirm(change);
            Confirm(state);
            return;
        }
        var sent = time.GetUtcNow();
        // Look up the cause now: events that are applied while Open vSwitch works belong to later changes.
        var cause = log.CauseOf(change.Owners);
        var (removed, added) = Programmed.ToFlowMods(change);
        var refused = await _sender.SendAsync(removed, added, groupChanges, change.Plan, cancellationToken);
        var onBridge = RecordRefusals(plan, refused, change.Removed, state);
        if (!refused.IsEmpty)
            change = Programmed.Diff(onBridge);
        Programmed.Confirm(change);
        Confirm(state);
        if (!change.IsEmpty)
            log.RecordChange(bridge, change, sent, cause);
    }

    /// <summary>After a lost session, dumps the bridge and sends the difference from the plan in one bundle.</summary>
    public async Task ResyncAsync(BridgeEvent.BridgeConfigured bridge, NodeState state, string reason, CancellationToken cancellationToken)
    {
        var plan = planner.Compute(state);
        var dump = await DumpAsync(state, cancellationToken);
        var comparison = FlowComparison.Of(dump.Flows, [.. plan.Values.SelectMany(f => f)]);
        var sent = time.GetUtcNow();
        var refused = comparison.IsEqual && dump.MissingGroups.Set.IsEmpty && dump.Learned.IsEmpty ? [] : await _sender.SendAsync(
            comparison.ToRemove, [.. comparison.Missing.Select(f => f.Flow), .. dump.Learned], dump.MissingGroups, plan, cancellationToken);
        plan = RecordRefusals(plan, refused, comparison.Foreign, projection.State);
        if (!refused.IsEmpty)
            comparison = FlowComparison.Of(dump.Flows, [.. plan.Values.SelectMany(f => f)]);
        groups.Confirm(state);
        await PruneAsync(bridge, dump, dump.MissingGroups, deleteGroups: true, cancellationToken);
        log.RecordResync(bridge, plan, Programmed.All, comparison, reason, sent);
        Programmed.Reset(plan);
    }

    /// <summary>Compares the bridge with what was programmed, because the plan may already be newer, and records the drift.</summary>
    public async Task AuditAsync(BridgeEvent.BridgeConfigured bridge, bool repairDrift, CancellationToken cancellationToken)
    {
        var dump = await DumpAsync(groups.State, cancellationToken);
        var comparison = FlowComparison.Of(dump.Flows, [.. Programmed.All]);
        var sent = time.GetUtcNow();
        // If Open vSwitch refused an owner's flows, its groups are sent when those are retried.
        var missing = dump.MissingGroups with { Set = dump.MissingGroups.Set.RemoveAll(g => _refused.Contains(g.Owner)) };
        // If a repair is refused, the pass fails, and the resynchronization that follows finds the refused flows and sends the rest.
        if (repairDrift && !(comparison.IsEqual && missing.Set.IsEmpty))
            await ovs.ChangeFlowsAsync(comparison.ToRemove, [.. comparison.Missing.Select(f => f.Flow), .. dump.Learned], missing.Change, cancellationToken);
        else if (!dump.Learned.IsEmpty)
            await ovs.ChangeFlowsAsync([], dump.Learned, GroupChange.None, cancellationToken);
        await PruneAsync(bridge, dump, missing, repairDrift, cancellationToken);
        log.RecordDrift(bridge, comparison, repairDrift ? sent : null);
    }

    private void Confirm(NodeState state)
    {
        groups.Confirm(state);
        projection.Origins.ProgrammedThrough = state.Ordering;
    }

    private async Task<Dump> DumpAsync(NodeState state, CancellationToken cancellationToken)
    {
        var (missing, foreign) = await groups.CompareAsync(await ovs.DumpGroupsAsync(cancellationToken), state);
        ImmutableArray<uint> unplanned = [.. foreign.Select(g => g.Id)];
        List<Flow> flows = [.. await ovs.DumpFlowsAsync(null, cancellationToken)];
        ImmutableArray<Flow> learned = [.. planner.Sources.SelectMany(source => source.ClaimUnplanned(flows, foreign, state))];
        return new Dump([.. flows], learned, missing, unplanned, foreign);
    }

    /// <summary>
    /// Deletes unplanned groups, and reports foreign groups and ports. It must run after the flows are repaired: deleting a group also deletes the
    /// flows that refer to it, including a planned flow that another program redirected to it.
    /// </summary>
    private async Task PruneAsync(
        BridgeEvent.BridgeConfigured bridge, Dump dump, PlannedGroups replaced, bool deleteGroups, CancellationToken cancellationToken)
    {
        foreach (var group in deleteGroups ? dump.UnplannedGroups.Except(replaced.Set.Select(g => g.Group.Id)) : [])
            await ovs.DeleteGroupAsync(group, cancellationToken);
        log.RecordForeign(bridge, dump.ForeignGroups, deleteGroups, ovs.ForeignPorts);
    }

    /// <inheritdoc cref="RefusedFlows.Record"/>
    private Plan RecordRefusals(Plan plan, ImmutableArray<RefusedPart> refused, ImmutableArray<PlannedFlow> before, NodeState state)
    {
        var previousParts = _refused.Parts;
        var onBridge = _refused.Record(plan, refused, before);
        if (previousParts == _refused.Parts)
            return onBridge;
        var current = FlowRefusal.Of(_refused.Parts, state, planner);
        foreach (var refusal in current.Except(Refusals))
            observer.FlowsRefused(refusal);
        if (current.IsEmpty && !Refusals.IsEmpty)
            observer.RefusalsCleared();
        Refusals = current;
        return onBridge;
    }

    /// <param name="Learned">The learned flows to write again; <paramref name="Flows"/> has no learned ones.</param>
    /// <param name="ForeignGroups">The unplanned groups that no feature claims.</param>
    private sealed record Dump(
        ImmutableArray<Flow> Flows, ImmutableArray<Flow> Learned, PlannedGroups MissingGroups, ImmutableArray<uint> UnplannedGroups,
        List<GroupDescription> ForeignGroups);
}
