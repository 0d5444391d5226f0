using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Remoting.Tests;

/// <summary>One agent's way to the store that all share. It can be cut, and a founding's answer held back.</summary>
internal sealed class TestStore(IClusterStore store) : IClusterStore
{
    private readonly TaskCompletionSource _founded = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private CancellationTokenSource _cut = new();

    public bool IsAway
    {
        get => Volatile.Read(ref _cut).IsCancellationRequested;
        set
        {
            if (value)
                Volatile.Read(ref _cut).Cancel();
            else
                Volatile.Write(ref _cut, new CancellationTokenSource());
        }
    }

    /// <summary>Why writes are refused, as by an admission webhook; or null.</summary>
    public string? Refusal { get; set; }

    /// <summary>Awaited after this agent has founded a cluster, and before it knows.</summary>
    public Task AfterFounding { get; init; } = Task.CompletedTask;

    /// <summary>Completes when this agent has founded a cluster.</summary>
    public Task Founded => _founded.Task;

    public async ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken)
    {
        if (IsAway || Refusal is not null)
            return new LeaseOutcome.Unknown(Refusal ?? "away");
        var outcome = await store.PutLeaseAsync(name, value, duration, expectedVersion, cancellationToken);
        if (name == FoundingRecord.LeaseName && outcome is LeaseOutcome.Done)
        {
            _founded.TrySetResult();
            await AfterFounding;
        }
        return outcome;
    }

    public async IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix,
        [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, Volatile.Read(ref _cut).Token);
        await using var changes = store.WatchLeasesAsync(prefix, either.Token).GetAsyncEnumerator(CancellationToken.None);
        while (await MoveAsync())
            yield return changes.Current;

        async Task<bool> MoveAsync()
        {
            try
            {
                return await changes.MoveNextAsync();
            }
            catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
            {
                throw new JournalException("watch", "away", isTransient: true);
            }
        }
    }

    public ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken) =>
        store.DeleteLeaseAsync(name, expectedVersion, cancellationToken);

    public ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken) =>
        IsAway ? throw new JournalException("read", "away", isTransient: true) : store.ReadLeasesAsync(prefix, cancellationToken);

    public ValueTask<AppendOutcome> AppendAsync(Append append, CancellationToken cancellationToken) =>
        store.AppendAsync(append, cancellationToken);

    public ValueTask<StreamHead> ReadHeadAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        store.ReadHeadAsync(stream, cancellationToken);

    public IAsyncEnumerable<EventEnvelope> ReadAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken) =>
        store.ReadAsync(stream, fromSequenceNr, cancellationToken);

    public IAsyncEnumerable<EventEnvelope> WatchAsync(PersistenceId stream, long fromSequenceNr, CancellationToken cancellationToken) =>
        store.WatchAsync(stream, fromSequenceNr, cancellationToken);

    public ValueTask<Snapshot?> ReadSnapshotAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        store.ReadSnapshotAsync(stream, cancellationToken);

    public ValueTask SaveSnapshotAsync(Snapshot snapshot, CancellationToken cancellationToken) =>
        store.SaveSnapshotAsync(snapshot, cancellationToken);

    public ValueTask<bool> ReplaceAsync(StreamReplacement replacement, CancellationToken cancellationToken) =>
        store.ReplaceAsync(replacement, cancellationToken);

    public ValueTask PruneAsync(PersistenceId stream, long throughSequenceNr, CancellationToken cancellationToken) =>
        store.PruneAsync(stream, throughSequenceNr, cancellationToken);

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;
}
