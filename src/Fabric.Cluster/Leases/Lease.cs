using System.Collections.Immutable;

namespace Fabric.Cluster;

/// <summary>A named record that its holder renews.</summary>
/// <param name="Version">
/// The version that compare-and-set compares. It changes with every write, and a store never uses one twice, not even after a deletion.
/// Versions decrease only after a restore from a backup.
/// </param>
/// <param name="Duration">How long the lease is valid after a renewal. Stores never expire it: each observer does, by its monotonic clock.</param>
/// <param name="Value">UTF-8 JSON.</param>
public sealed record Lease(string Name, long Version, TimeSpan Duration, ReadOnlyMemory<byte> Value)
{
    /// <summary>Changes with each renewal, which shows that the holder is alive. Other clients' writes to the lease object do not change it.</summary>
    public long Renewal { get; init; } = Version;
}

/// <summary>One change of a lease.</summary>
/// <param name="Lease">Null: it was deleted.</param>
public sealed record LeaseChange(string Name, Lease? Lease);

/// <summary>The leases that changed, each once, with its newest content.</summary>
/// <param name="IsFullList">Whether this is a full listing, so that an unlisted lease does not exist.</param>
public sealed record LeaseChanges(bool IsFullList, ImmutableArray<LeaseChange> Changes);

/// <summary>The outcome of writing or deleting a lease.</summary>
public abstract record LeaseOutcome
{
    private LeaseOutcome()
    {
    }

    /// <param name="Version">The lease's new version, or the version of its deletion.</param>
    public sealed record Done(long Version) : LeaseOutcome;

    /// <summary>The expected version was stale, and nothing was written.</summary>
    /// <param name="Current">Null: there is no such lease.</param>
    public sealed record Conflict(Lease? Current) : LeaseOutcome;

    /// <summary>The write may or may not have taken effect. Read the lease to find out.</summary>
    public sealed record Unknown(string Reason) : LeaseOutcome;
}
