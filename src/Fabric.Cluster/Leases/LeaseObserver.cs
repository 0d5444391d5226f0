using System.Collections.Immutable;

namespace Fabric.Cluster;

/// <summary>Determines whether leases have expired, from the time since this observer last saw each renewed.</summary>
/// <remarks>
/// <para>
/// Only the observer's monotonic clock is used, because the holders' clocks may be wrong. A lease in the first listing gets a full duration, because its
/// holder may have just renewed it.
/// </para>
/// <para>An observer that missed changes must not expire leases. So after each full listing, the timers of unchanged leases start again. Thread-safe.</para>
/// </remarks>
internal sealed class LeaseObserver(TimeProvider time)
{
    private readonly Lock _gate = new();
    private readonly SortedDictionary<string, Entry> _leases = new(StringComparer.Ordinal);
    private bool _hasSynced;

    /// <summary>Whether it has seen a complete listing, and nothing has been missed since.</summary>
    public bool HasSynced
    {
        get
        {
            lock (_gate)
                return _hasSynced;
        }
    }

    /// <returns>Whether anything changed, apart from the renewal of a live lease.</returns>
    public bool Apply(LeaseChanges changes)
    {
        var now = time.GetTimestamp();
        lock (_gate)
        {
            var hasChanged = !_hasSynced;
            if (changes.IsFullList)
            {
                var listed = changes.Changes.Select(c => c.Name).ToHashSet(StringComparer.Ordinal);
                foreach (var name in _leases.Keys.Where(k => !listed.Contains(k)).ToList())
                    _leases.Remove(name);
                _hasSynced = true;
            }
            foreach (var (name, lease) in changes.Changes)
                hasChanged |= Apply(name, lease, changes.IsFullList, now);
            return hasChanged;
        }
    }

    /// <summary>Must be called when changes are missed: the observer then waits for the next complete listing.</summary>
    public void Invalidate()
    {
        lock (_gate)
            _hasSynced = false;
    }

    public ImmutableArray<ObservedLease> Snapshot()
    {
        var now = time.GetTimestamp();
        lock (_gate)
            return [.. _leases.Values.Select(s => new ObservedLease(s.Lease, LivenessOf(s, now)) { SinceRenewal = time.GetElapsedTime(s.At, now) })];
    }

    /// <summary>How long until the next lease would expire if nothing is renewed; null if none can.</summary>
    public TimeSpan? NextExpiry()
    {
        var now = time.GetTimestamp();
        lock (_gate)
        {
            TimeSpan? next = null;
            foreach (var entry in _leases.Values.Where(s => LivenessOf(s, now) != LeaseLiveness.Expired))
            {
                var left = entry.Lease.Duration - time.GetElapsedTime(entry.At, now);
                next = next is null || left < next ? left : next;
            }
            return next;
        }
    }

    private bool Apply(string name, Lease? lease, bool isFullList, long now)
    {
        if (lease is null)
            return _leases.Remove(name);
        var before = _leases.GetValueOrDefault(name);
        // A lease that appears during a watch was written just now; one in a first listing may be old.
        var renewed = before is null ? !isFullList : IsRenewed(before.Lease, lease);
        if (before is not null && !renewed && !isFullList)
        {
            _leases[name] = before with { Lease = lease };
            return false;
        }
        var liveness = before is null ? LeaseLiveness.Unproven : LivenessOf(before, now);
        _leases[name] = new Entry(lease, now, renewed);
        return before is null || liveness != LivenessOf(_leases[name], now) || !before.Lease.Value.Span.SequenceEqual(lease.Value.Span);
    }

    /// <summary>Whether the lease was renewed. The value is compared too, because a recreated lease may have the same renewal number.</summary>
    private static bool IsRenewed(Lease before, Lease lease) =>
        before.Renewal != lease.Renewal || !before.Value.Span.SequenceEqual(lease.Value.Span);

    private LeaseLiveness LivenessOf(Entry entry, long now) =>
        time.GetElapsedTime(entry.At, now) >= entry.Lease.Duration ? LeaseLiveness.Expired
        : entry.HasSeenRenewal ? LeaseLiveness.Live
        : LeaseLiveness.Unproven;

    private sealed record Entry(Lease Lease, long At, bool HasSeenRenewal);
}

/// <summary>A lease with its current liveness.</summary>
internal sealed record ObservedLease(Lease Lease, LeaseLiveness Liveness)
{
    /// <summary>The time since the last observed renewal, or since the lease was listed.</summary>
    public TimeSpan SinceRenewal { get; init; }
}

/// <summary>A lease's state according to one observer's monotonic clock.</summary>
public enum LeaseLiveness
{
    /// <summary>The lease was listed less than its duration ago, and no renewal has been observed since.</summary>
    Unproven,

    /// <summary>The observer saw a renewal less than the lease's duration ago.</summary>
    Live,

    /// <summary>No renewal for at least the lease's duration.</summary>
    Expired,
}
