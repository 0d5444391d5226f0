using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Datapath.Reconcile;

/// <summary>
/// Excludes flows that Open vSwitch refused from later bundles. Their owner (a port, tunnel or other entity) is retried when its flows change, and after
/// <see cref="RetryAll"/>.
/// </summary>
internal sealed class RefusedFlows(FlowPlan planner)
{
    private readonly SortedDictionary<PersistenceId, Entry> _byOwner = [];

    /// <summary>In the order of their owners. The same array until something changes.</summary>
    public ImmutableArray<RefusedPart> Parts { get; private set; } = [];

    public bool Contains(PersistenceId owner) => _byOwner.ContainsKey(owner);

    public void RetryAll()
    {
        foreach (var entry in _byOwner.Values)
            entry.IsDue = true;
    }

    /// <summary>The refused owners that should be retried with this plan.</summary>
    public ImmutableArray<PersistenceId> OwnersToRetry(Plan plan) =>
        [.. _byOwner.Where(o => o.Value.IsDue || plan.GetValueOrDefault(o.Key, []) != o.Value.Desired).Select(o => o.Key)];

    /// <summary>The plan without the refused flows that are not due for a retry, and without the flows of pods that they would leave unfiltered.</summary>
    public Plan ExcludeFrom(Plan plan)
    {
        if (_byOwner.Count == 0)
            return plan;
        var waiting = _byOwner.ExceptBy(OwnersToRetry(plan), owner => owner.Key).ToList();
        return plan.SetItems(waiting.Select(owner => KeyValuePair.Create(owner.Key, owner.Value.Installed)))
            .RemoveRange(planner.PortsBlockedBy(waiting.SelectMany(owner => owner.Value.Parts)));
    }

    /// <summary>Records the outcome of sending the plan that <see cref="ExcludeFrom"/> returned.</summary>
    /// <param name="before">
    /// The flows that were to be removed or replaced. If its replacement was refused, a flow is still installed, unless it filters pod traffic.
    /// </param>
    /// <returns>What is on the bridge now.</returns>
    public Plan Record(Plan plan, ImmutableArray<RefusedPart> refused, ImmutableArray<PlannedFlow> before)
    {
        var due = OwnersToRetry(plan);
        if (due.IsEmpty && refused.IsEmpty)
            return ExcludeFrom(plan);
        foreach (var owner in due)
            _byOwner.Remove(owner);
        var old = before.ToLookup(f => f.Flow.Key);
        foreach (var parts in refused.GroupBy(part => part.Owner))
        {
            var missing = parts.SelectMany(part => part.Flows).ToArray();
            var desired = plan.GetValueOrDefault(parts.Key, []);
            var kept = planner.IsFilter(parts.Key) ? [] : missing.SelectMany(f => old[f.Flow.Key].Take(1));
            // If the owner was not due for a retry, only its groups were sent, so its installed flows are unchanged.
            var installed = _byOwner.TryGetValue(parts.Key, out var existing) ? existing.Installed
                : [.. desired.ExceptBy(missing.Select(f => f.Text.Id), f => f.Text.Id), .. kept];
            _byOwner[parts.Key] = new Entry(desired, installed, [.. parts]);
        }
        Parts = [.. _byOwner.Values.SelectMany(entry => entry.Parts)];
        return ExcludeFrom(plan);
    }

    private sealed record Entry(ImmutableArray<PlannedFlow> Desired, ImmutableArray<PlannedFlow> Installed, ImmutableArray<RefusedPart> Parts)
    {
        public bool IsDue { get; set; }
    }
}
