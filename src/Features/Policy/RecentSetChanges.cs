using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>
/// The latest changes of the peer sets (the addresses that policy selectors match).
/// A caller with an earlier state can find the members that may differ, without scanning sets that may have as many
/// members as the cluster has pods.
/// </summary>
public sealed class RecentSetChanges
{
    private const int MaxSteps = 64;

    // A larger change costs more to store than to recompute.
    private const int MaxMembers = 1000;

    private readonly ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> _before;
    private readonly PoliciesChanged _change;
    private readonly RecentSetChanges? _earlier;
    private readonly int _steps;

    private RecentSetChanges(PolicyState before, PoliciesChanged change)
    {
        _before = before.Sets;
        _change = change with { Rules = [], Pods = [], Causes = null };
        _earlier = before.RecentChanges?._steps < MaxSteps ? before.RecentChanges : null;
        _steps = (_earlier?._steps ?? 0) + 1;
    }

    internal static RecentSetChanges? Append(PolicyState before, PoliciesChanged change) =>
        change.Sets.IsEmpty && change.RemovedSets.IsEmpty ? before.RecentChanges
        : change.Sets.Sum(s => s.Added.Length + s.Removed.Length) > MaxMembers ? null
        : new RecentSetChanges(before, change);

    /// <summary>A superset of the sets that have changed since the state with these sets; null if that state is too old.</summary>
    public HashSet<string>? SetsChangedSince(ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> sets)
    {
        var touched = new HashSet<string>(StringComparer.Ordinal);
        for (var step = this; step is not null; step = step._earlier)
        {
            touched.UnionWith(step._change.Sets.Select(change => change.Set).Concat(step._change.RemovedSets));
            if (ReferenceEquals(step._before, sets))
                return touched;
        }
        return null;
    }

    /// <summary>A superset of the members that were added to or removed from a set since the state with these sets; null if that state is too old.</summary>
    public IReadOnlyCollection<PolicyPeer>? ChangedSince(ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> sets, string set)
    {
        var touched = new HashSet<PolicyPeer>();
        for (var step = this; step is not null; step = step._earlier)
        {
            if (step._change.RemovedSets.Contains(set))
                return null;
            foreach (var change in step._change.Sets.Where(s => s.Set == set))
            {
                touched.UnionWith(change.Added);
                touched.UnionWith(change.Removed);
            }
            if (ReferenceEquals(step._before, sets))
                return touched;
        }
        return null;
    }
}
