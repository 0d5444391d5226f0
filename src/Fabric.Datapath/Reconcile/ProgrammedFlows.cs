using System.Collections.Immutable;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>The flows that Open vSwitch has confirmed, by owner (a port, tunnel or other entity).</summary>
public sealed class ProgrammedFlows
{
    private readonly Dictionary<FlowKey, int> _refCounts = [];
    private Plan _programmed = Plan.Empty;

    public int Count => _programmed.Values.Sum(f => f.Length);

    public IEnumerable<PlannedFlow> All => _programmed.Values.SelectMany(f => f);

    public bool TryGet(PersistenceId owner, out ImmutableArray<PlannedFlow> flows) => _programmed.TryGetValue(owner, out flows);

    public bool HasAny(PersistenceId owner) => _programmed.TryGetValue(owner, out var flows) && flows.Length > 0;

    /// <summary>The difference between the programmed flows and a plan (the desired flows). An unchanged plan or owner is detected by reference.</summary>
    public FlowChange Diff(Plan plan)
    {
        if (ReferenceEquals(plan, _programmed))
            return new FlowChange([], [], [], plan);
        var removed = new List<PlannedFlow>();
        var added = new List<PlannedFlow>();
        var owners = new List<PersistenceId>();
        using var before = _programmed.GetEnumerator();
        using var after = plan.GetEnumerator();
        var hasBefore = before.MoveNext();
        var hasAfter = after.MoveNext();
        // Both are sorted by owner.
        while (hasBefore || hasAfter)
        {
            var order = (hasBefore, hasAfter) switch
            {
                (_, false) => -1,
                (false, _) => 1,
                _ => plan.KeyComparer.Compare(before.Current.Key, after.Current.Key),
            };
            ImmutableArray<PlannedFlow> oldFlows = order <= 0 ? before.Current.Value : [];
            ImmutableArray<PlannedFlow> newFlows = order >= 0 ? after.Current.Value : [];
            if (oldFlows != newFlows)
            {
                owners.Add(order <= 0 ? before.Current.Key : after.Current.Key);
                var oldIds = oldFlows.Select(f => f.Text.Id).ToHashSet();
                var newIds = newFlows.Select(f => f.Text.Id).ToHashSet();
                added.AddRange(newFlows.Where(f => !oldIds.Contains(f.Text.Id)));
                removed.AddRange(oldFlows.Where(f => !newIds.Contains(f.Text.Id)));
            }
            if (order <= 0)
                hasBefore = before.MoveNext();
            if (order >= 0)
                hasAfter = after.MoveNext();
        }
        return new FlowChange([.. removed], [.. added], [.. owners], plan);
    }

    public void Confirm(FlowChange change)
    {
        foreach (var flow in change.Added)
            _refCounts[flow.Flow.Key] = _refCounts.GetValueOrDefault(flow.Flow.Key) + 1;
        foreach (var flow in change.Removed)
            Release(flow.Flow.Key);
        _programmed = change.Plan;
    }

    /// <summary>Marks the whole plan as programmed, after a resynchronization.</summary>
    public void Reset(Plan plan)
    {
        _programmed = plan;
        _refCounts.Clear();
        foreach (var flow in All)
            _refCounts[flow.Flow.Key] = _refCounts.GetValueOrDefault(flow.Flow.Key) + 1;
    }

    /// <summary>The flows to send, so that the bridge then has exactly the plan's flows.</summary>
    /// <remarks>
    /// OpenFlow deletes a flow by its key, regardless of its owner. So a key that is also added is not deleted: the addition replaces the flow. Two
    /// owners may also share a key, as when an address moves between peers. If one of them removes it, the other's flow is sent again instead.
    /// </remarks>
    public (ImmutableArray<Flow> Removed, ImmutableArray<Flow> Added) ToFlowMods(FlowChange change)
    {
        var added = change.Added.Select(f => f.Flow).ToList();
        var replaced = added.Select(f => f.Key).ToHashSet();
        var removals = change.Removed.Select(f => f.Flow).Where(f => !replaced.Contains(f.Key)).GroupBy(f => f.Key).ToList();
        var shared = removals.Where(g => _refCounts.GetValueOrDefault(g.Key) > g.Count()).Select(g => g.Key).ToHashSet();
        if (shared.Count > 0)
            added.AddRange(change.Plan.Values.SelectMany(f => f).Select(f => f.Flow).Where(f => shared.Contains(f.Key)));
        return ([.. removals.Where(g => !shared.Contains(g.Key)).Select(g => g.First())], [.. added]);
    }

    private void Release(FlowKey key)
    {
        if (_refCounts.GetValueOrDefault(key) is > 1 and var count)
            _refCounts[key] = count - 1;
        else
            _refCounts.Remove(key);
    }
}
