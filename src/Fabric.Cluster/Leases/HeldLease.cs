using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>A lease that this process holds or tries to acquire. Tracks its version and the last confirmed write.</summary>
/// <param name="isOwn">
/// Whether a lease's value names this holder. After a conflict, that means that a write succeeded but its response was lost, or that another client
/// annotated the lease.
/// </param>
internal sealed class HeldLease(IClusterStore store, string name, TimeSpan duration, TimeProvider time, Func<Lease, bool> isOwn)
{
    /// <summary>The maximum number of retries after another client modified the lease without acquiring it.</summary>
    private const int MaxConflictRetries = 8;

    private long _confirmedAt;
    private bool _isHeld;

    public long Version { get; private set; }

    /// <summary>The duration that the next write sets.</summary>
    public TimeSpan Duration { get; set; } = duration;

    /// <summary>The time since the start of the last confirmed write.</summary>
    public TimeSpan SinceConfirmed => _isHeld ? time.GetElapsedTime(_confirmedAt) : TimeSpan.MaxValue;

    /// <summary>
    /// True while no observer can consider the lease expired. Observers count from when they see a write, and the holder from before it began. A third of
    /// the duration is a margin for clock drift.
    /// </summary>
    public bool IsWithinRenewDeadline => SinceConfirmed < Duration * 2 / 3;

    /// <summary>Sets the version that the next write expects, when the caller has read the lease itself.</summary>
    public void SetExpectedVersion(long version) => Version = version;

    public async Task<LeaseAcquireResult> PutAsync(ReadOnlyMemory<byte> value, CancellationToken cancellationToken)
    {
        for (var attempt = 0; ; attempt++)
        {
            var began = time.GetTimestamp();
            switch (await store.PutLeaseAsync(name, value, Duration, Version, cancellationToken))
            {
                case LeaseOutcome.Done done:
                    (Version, _confirmedAt, _isHeld) = (done.Version, began, true);
                    return new LeaseAcquireResult.Held();
                case LeaseOutcome.Conflict { Current: { } current } when isOwn(current):
                    Version = current.Version;
                    if (attempt == MaxConflictRetries)
                        return new LeaseAcquireResult.Unknown("the write kept conflicting with another client that modifies the lease");
                    break;
                case LeaseOutcome.Conflict conflict:
                    return new LeaseAcquireResult.LeaseLost(conflict.Current);
                case LeaseOutcome.Unknown unknown:
                    return new LeaseAcquireResult.Unknown(unknown.Reason);
                case var other:
                    throw new InvariantBrokenException($"unexpected lease outcome {other}");
            }
        }
    }

    /// <summary>Deletes the lease if it is still this holder's.</summary>
    /// <returns>Null on success; otherwise why the lease may still exist.</returns>
    public async Task<string?> DeleteAsync(CancellationToken cancellationToken)
    {
        _isHeld = false;
        for (var attempt = 0; ; attempt++)
        {
            switch (await store.DeleteLeaseAsync(name, Version, cancellationToken))
            {
                case LeaseOutcome.Conflict { Current: { } current } when isOwn(current) && attempt < MaxConflictRetries:
                    Version = current.Version;
                    break;
                case LeaseOutcome.Unknown unknown:
                    return unknown.Reason;
                default:
                    return null;
            }
        }
    }
}

/// <summary>The outcome of acquiring or renewing a lease.</summary>
internal abstract record LeaseAcquireResult
{
    private LeaseAcquireResult()
    {
    }

    public sealed record Held : LeaseAcquireResult;

    /// <param name="Current">Null if the lease was deleted.</param>
    public sealed record LeaseLost(Lease? Current) : LeaseAcquireResult;

    public sealed record Unknown(string Reason) : LeaseAcquireResult;
}
