using System.Collections.Immutable;

namespace Fabric.Policy;

/// <summary>
/// The latest changes of the sets that rules name. Whoever knows an earlier state learns from them which members may differ, without a walk over
/// sets that may have as many members as the cluster has pods.
/// </summary>
public sealed class RecentMembers
{
    private const int MaxSteps = 64;

    // Many new members cost more to keep than to find again.
    private const int MaxMembers = 1000;

    private readonly ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> _before;
    private readonly PoliciesChanged _change;
    private readonly RecentMembers? _earlier;
    private readonly int _steps;

    private RecentMembers(PolicyState before, PoliciesChanged change)
    {
        _before = before.Sets;
        _change = change with { Rules = [], Pods = [] };
        _earlier = before.Recent?._steps < MaxSteps ? before.Recent : null;
        _steps = (_earlier?._steps ?? 0) + 1;
    }

    internal static RecentMembers? After(PolicyState before, PoliciesChanged change) =>
        change.Sets.IsEmpty && change.RemovedSets.IsEmpty ? before.Recent
        : change.Sets.Sum(s => s.Added.Length + s.Removed.Length) > MaxMembers ? null
        : new RecentMembers(before, change);

    /// <summary>The members of a set that have come or gone since a state with these sets, and maybe others; null: that is too long ago.</summary>
    public IReadOnlyCollection<PolicyPeer>? TouchedSince(ImmutableSortedDictionary<string, ImmutableSortedSet<PolicyPeer>> sets, string set)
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
