using System.Text.Json;
using Fabric.Actors;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster;

/// <summary>Holds this node's copy (checkpoint) of a cluster stream's state, and saves it to disk in the background. Used on the event loop.</summary>
internal sealed class CheckpointWriter<TState>(IEntity<TState> entity, PersistenceId id, ClusterReplicas cluster)
    where TState : class
{
    /// <summary>Checkpoints are written at most once a second, and large ones at this average rate.</summary>
    private const double BytesPerSecond = 50_000;

    private readonly WorkQueue _queue = cluster.Queues.Create(new WorkQueueOptions("checkpoints") { MinBackoff = TimeSpan.FromSeconds(5) });
    private bool _isDirty;

    public Checkpoint<TState>? Current { get; private set; } = Load(entity, id, cluster);

    public void Advance(TState state, StreamPosition position)
    {
        // After a restart, the stream is replayed up to the checkpoint. Share the replayed state, to free the copy loaded from disk.
        if (position.SequenceNr == Current?.Position.SequenceNr)
            Current = Current with { State = state };
        if (position.SequenceNr <= Current?.Position.SequenceNr)
            return;
        var latest = Current?.Latest > position.Hlc ? Current.Latest : position.Hlc;
        Current = new Checkpoint<TState>(state, position, latest, cluster.Identity.Current ?? Current?.Store);
        _isDirty = true;
        _queue.Add();
    }

    /// <summary>Saves changes until cancelled, and then the last one.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await _queue.RunAsync(async _ =>
            {
                if (!_isDirty)
                    return WorkResult.Done;
                await AddStoreIdentityAsync();
                return await SaveAsync();
            }, cancellationToken);
        }
        finally
        {
            if (_isDirty)
                await SaveAsync();
        }
    }

    private async Task AddStoreIdentityAsync()
    {
        try
        {
            if (cluster.Identity.Current is not null && Current!.Store is not null)
                return;
            var identity = cluster.Identity.Current ?? await cluster.Identity.ReadAsync(Current!.Store);
            Current = Current! with { Store = identity };
        }
        catch (JournalException)
        {
            // Save the checkpoint without the store's identity. The stream's watch reports the store failure.
        }
    }

    private async Task<WorkResult> SaveAsync()
    {
        var checkpoint = Current!;
        _isDirty = false;
        if (await cluster.Checkpoints.WriteAsync(id, () => checkpoint.Encode(entity)) is { } bytes && checkpoint.Store is not null)
            return WorkResult.Done with { Pause = TimeSpan.FromSeconds(Math.Max(1, bytes / BytesPerSecond)) };
        _isDirty = true;
        return WorkResult.FailedIf($"the checkpoint of {id} is not saved, or lacks the store's identity");
    }

    private static Checkpoint<TState>? Load(IEntity<TState> entity, PersistenceId id, ClusterReplicas cluster)
    {
        try
        {
            return cluster.Checkpoints.Read(id) is { } json ? Checkpoint<TState>.Decode(json, entity) : null;
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            cluster.Settings.Log.LogWarning("this node's replica of {Stream} is unreadable, and is replaced from the cluster store: {Reason}", id, e.Message);
            return null;
        }
    }
}
