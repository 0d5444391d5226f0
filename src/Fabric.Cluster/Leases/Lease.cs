using System.Collections.Immutable;

namespace Fabric.Cluster;

/// <summary>A named record that its holder renews.</summary>
/// <param name="Version">
/// The version that compare-and-set compares. It changes with every write, and a store never uses one twice, not even after a deletion.
/// Only a restore from a backup takes versions back.
/// </param>
/// <param name="Duration">How long the lease lasts after a renewal. Stores never judge that: observers do, each by its own monotonic clock.</param>
/// <param name="Value">UTF-8 JSON.</param>
public sealed record Lease(string Name, long Version, TimeSpan Duration, ReadOnlyMemory<byte> Value)
{
    /// <summary>
    /// Changes with each renewal by the holder, which tells an observer that the holder lives. It does not change when somebody else writes to the
    /// object that stores the lease.
    /// </summary>
    public long Renewal { get; init; } = Version;
}

/// <summary>One change of a lease.</summary>
/// <param name="Lease">Null: it was deleted.</param>
public sealed record LeaseChange(string Name, Lease? Lease);

/// <summary>The leases that changed, each once, with its newest content.</summary>
/// <param name="IsComplete">True: these are all leases there are, and one that is not listed does not exist.</param>
public sealed record LeaseChanges(bool IsComplete, ImmutableArray<LeaseChange> Changes);

/// <summary>The three ends of writing a lease.</summary>
public abstract record LeaseOutcome
{
    private LeaseOutcome()
    {
    }

    /// <param name="Version">The lease's version from now on; after a deletion, the deletion's.</param>
    public sealed record Done(long Version) : LeaseOutcome;

    /// <summary>Somebody else has written: nothing of this write took effect.</summary>
    /// <param name="Current">Null: there is no such lease.</param>
    public sealed record Conflict(Lease? Current) : LeaseOutcome;

    /// <summary>It may have taken effect or not: read the lease.</summary>
    public sealed record Unknown(string Reason) : LeaseOutcome;
}
