using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Tracks the bridge's OpenFlow groups by keeping the state that they were computed from. The groups themselves are neither cached nor journalled.
/// </summary>
/// <param name="requestAudit">Requests a comparison of the bridge's actual flows with the desired ones.</param>
internal sealed class ProgrammedGroups(FlowPlan plan, ConnectionCleanup connections, Action requestAudit)
{
    private const int BatchSize = 200;

    /// <summary>The state whose groups are on the bridge.</summary>
    public NodeState State { get; private set; } = NodeState.Initial;

    /// <summary>The group changes needed to reach a state.</summary>
    /// <param name="retried">The flow owners (such as Services) whose changes Open vSwitch refused, so that their groups may be missing.</param>
    public PlannedGroups Diff(NodeState state, ImmutableArray<PersistenceId> retried)
    {
        List<(PersistenceId, GroupDescription)> set = [.. retried.IsEmpty ? [] : DesiredGroups(state, retried.ToHashSet().Contains)];
        var deleted = new List<uint>();
        foreach (var update in UpdatesBetween(State, state))
        {
            var before = update.Before.ToDictionary(g => g.Id);
            foreach (var group in update.After)
            {
                if (!before.Remove(group.Id, out var existing) || !existing.Equals(group))
                    set.Add((update.Owner, group));
            }
            deleted.AddRange(before.Keys);
        }
        return new PlannedGroups([.. set], [.. deleted]);
    }

    /// <summary>Notes that the bridge has the groups of a state.</summary>
    public void Confirm(NodeState state)
    {
        foreach (var update in UpdatesBetween(State, state))
        {
            connections.Add(update.StaleConnections);
            if (update.NeedsAudit)
                requestAudit();
        }
        State = state;
    }

    /// <summary>Compares the bridge's groups with those of a state.</summary>
    /// <returns>The desired groups that are missing or differ, and the installed groups that are unplanned or differ.</returns>
    public async Task<(PlannedGroups Missing, List<GroupDescription> Unplanned)> CompareAsync(ImmutableArray<GroupDescription> actual, NodeState state)
    {
        var installed = actual.ToDictionary(g => g.Id);
        var missing = new List<(PersistenceId, GroupDescription)>();
        var compared = 0;
        foreach (var (owner, group) in DesiredGroups(state, _ => true))
        {
            // There may be tens of thousands of groups, so yield to other work on the event loop.
            if (++compared % BatchSize == 0)
                await Task.Yield();
            if (installed.TryGetValue(group.Id, out var existing) && existing.Equals(group))
                installed.Remove(group.Id);
            else
                missing.Add((owner, group));
        }
        return (new PlannedGroups([.. missing], []), [.. installed.Values]);
    }

    private IEnumerable<(PersistenceId Owner, GroupDescription Group)> DesiredGroups(NodeState state, Func<PersistenceId, bool> includes) =>
        UpdatesBetween(NodeState.Initial, state).Where(update => includes(update.Owner))
            .SelectMany(update => update.After, (update, group) => (update.Owner, group));

    private IEnumerable<GroupUpdate> UpdatesBetween(NodeState before, NodeState after) => plan.Sources.SelectMany(source => source.DiffGroups(before, after));
}

/// <summary>A change of groups, with the owner of each group that is set.</summary>
internal sealed record PlannedGroups(ImmutableArray<(PersistenceId Owner, GroupDescription Group)> Set, ImmutableArray<uint> Deleted)
{
    public GroupChange Change => new([.. Set.Select(g => g.Group)], Deleted);
}
