using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster.Tests;

/// <summary>A store whose next writes end as Unknown: written or not, as the test says.</summary>
internal sealed class UnsureStore(IClusterStore inner) : IClusterStore
{
    /// <summary>For each append to come that is to be unknown: whether it is written.</summary>
    public Queue<bool> Unknowns { get; } = [];

    /// <summary>Runs once, after the next lease was written, whose answer is lost.</summary>
    public Func<Task>? AfterLostLease { get; set; }

    /// <summary>Runs once, before the next append.</summary>
    public Func<Task>? Before { get; set; }

    /// <summary>Runs once, before the next head is read.</summary>
    public Func<Task>? BeforeHead { get; set; }

    public bool ReadsFail { get; set; }

    /// <summary>While set, snapshots fail once this is done.</summary>
    public Task? SnapshotsFail { get; set; }

    /// <summary>Where reads of events began.</summary>
    public List<long> ReadsFrom { get; } = [];

    public async ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken)
    {
        if (Before is { } before)
        {
            Before = null;
            await before();
        }
        if (!Unknowns.TryDequeue(out var written))
            return await inner.AppendAsync(append, cancellationToken);
        if (written)
            await inner.AppendAsync(append, cancellationToken);
        return new AppendOutcome.Unknown("on purpose");
    }

    public async ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken)
    {
        if (BeforeHead is { } before)
        {
            BeforeHead = null;
            await before();
        }
        return await inner.ReadHeadAsync(stream, cancellationToken);
    }

    public IAsyncEnumerable<EventEnvelope> ReadAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken) =>
        Reading(fromSequenceNr).ReadAsync(stream, fromSequenceNr, cancellationToken);

    public ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        Reading(null).ReadSnapshotAsync(stream, cancellationToken);

    public async ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken)
    {
        if (SnapshotsFail is { } late)
        {
            await late;
            throw OnPurpose("save a snapshot");
        }
        await inner.SaveSnapshotAsync(snapshot, cancellationToken);
    }

    public ValueTask<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken) =>
        inner.ReplaceAsync(replacement, cancellationToken);

    public ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) =>
        inner.PruneAsync(stream, throughSequenceNr, cancellationToken);

    public IAsyncEnumerable<EventEnvelope> WatchAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken) =>
        inner.WatchAsync(stream, fromSequenceNr, cancellationToken);

    public async ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken)
    {
        var outcome = await inner.PutLeaseAsync(name, value, duration, expectedVersion, cancellationToken);
        if (AfterLostLease is not { } after)
            return outcome;
        AfterLostLease = null;
        await after();
        return new LeaseOutcome.Unknown("on purpose");
    }

    public ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken) =>
        inner.DeleteLeaseAsync(name, expectedVersion, cancellationToken);

    public ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        inner.ReadLeasesAsync(prefix, cancellationToken);

    public IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        inner.WatchLeasesAsync(prefix, cancellationToken);

    public ValueTask DisposeAsync() => inner.DisposeAsync();

    private IClusterStore Reading(long? from)
    {
        if (ReadsFail)
            throw OnPurpose("read");
        if (from is { } first)
            ReadsFrom.Add(first);
        return inner;
    }

    private static JournalException OnPurpose(string operation) => new(operation, "it fails on purpose", isTransient: true);
}
