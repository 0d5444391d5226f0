using System.Collections.Immutable;

namespace Fabric.Cluster;

/// <summary>Times the quarantine of released blocks with the leader's monotonic clock, from when it first saw each released.</summary>
/// <remarks>
/// Event timestamps are not used: different nodes release and assign a block, and either wall clock may be wrong by hours. A new leader restarts the
/// timers, so a quarantine may become longer, but never shorter.
/// </remarks>
public sealed class QuarantineTimer<TBlock, TRelease>(TimeProvider time)
    where TBlock : notnull
    where TRelease : class
{
    private readonly Dictionary<TBlock, (TRelease Freed, long SeenAt)> _seen = [];

    /// <returns>The blocks whose quarantine has elapsed, and the time until the next one does, or null if none is pending.</returns>
    public (ImmutableSortedDictionary<TBlock, TRelease> Expired, TimeSpan? Next) Update(
        ImmutableSortedDictionary<TBlock, TRelease> quarantined, TimeSpan quarantine)
    {
        foreach (var gone in _seen.Keys.Where(c => !quarantined.ContainsKey(c)).ToList())
            _seen.Remove(gone);
        var expired = ImmutableSortedDictionary.CreateBuilder<TBlock, TRelease>();
        TimeSpan? next = null;
        foreach (var (block, release) in quarantined)
        {
            if (!_seen.TryGetValue(block, out var seen) || !seen.Freed.Equals(release))
                _seen[block] = seen = (release, time.GetTimestamp());
            var left = quarantine - time.GetElapsedTime(seen.SeenAt);
            if (left <= TimeSpan.Zero)
                expired[block] = release;
            else if (next is null || left < next)
                next = left;
        }
        return (expired.ToImmutable(), next);
    }
}
