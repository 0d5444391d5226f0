using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The cluster's journal on a store that all nodes reach, with watches and leases.</summary>
/// <remarks>
/// <para>
/// Thread-safe. Each call except a watch ends within the store's own deadline (seconds, stated by the implementation). After that, appends and lease writes
/// end in Unknown, and reads throw a transient <see cref="JournalException"/>. A commit larger than <see cref="ClusterStoreLimits.MaxCommitBytes"/> is a
/// programming error (<see cref="ArgumentException"/>). An append's interned texts (strings that events refer to by id) are not stored.
/// </para>
/// <para>Lease writes are not appends, so renewals leave no history. The contract is ClusterStoreContract in the tests.</para>
/// </remarks>
public interface IClusterStore : IJournal
{
    /// <summary>The stream's events from a number on, including future ones, in order and without gaps, until cancelled.</summary>
    /// <exception cref="StreamGapException">Events that should come next were pruned.</exception>
    /// <exception cref="JournalException">The store can't be read, or may have lost events that it has delivered.</exception>
    IAsyncEnumerable<EventEnvelope> WatchAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken);

    /// <summary>
    /// Replaces a stream by a snapshot beyond its end, if its last commit is still the expected one. To readers, all earlier events look pruned.
    /// </summary>
    /// <returns>False if the stream has changed.</returns>
    /// <exception cref="JournalException">It may or may not have been replaced.</exception>
    ValueTask<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken);

    /// <summary>Writes a lease if it is still at the version that the caller knows.</summary>
    /// <param name="expectedVersion">0: there must be no such lease.</param>
    ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken);

    /// <summary>
    /// Deletes a lease if it is still at the version that the caller knows. If there is none, that is a conflict too, unless the caller expects none
    /// (0).
    /// </summary>
    ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken);

    /// <summary>All leases whose names begin with <paramref name="prefix"/>, ordered by name (ordinal).</summary>
    /// <param name="prefix">Empty, or with the whole first segment of the names, which ends before a slash.</param>
    ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken);

    /// <summary>
    /// Yields a full listing (<see cref="LeaseChanges.IsFullList"/>, possibly empty), and then changes until cancelled. A slow consumer gets only the
    /// latest content of each lease.
    /// </summary>
    /// <exception cref="JournalException">The store can't be read; watch again.</exception>
    IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix, CancellationToken cancellationToken);
}
