using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Tells the leader when another node has changed one of its streams, by a command or by a rebuild.</summary>
/// <param name="changed">Raised after each reconciliation, which may have added or dropped entities.</param>
/// <param name="onChanged">Called with an entity that must read its stream again.</param>
internal sealed class StreamChangeWatcher(IClusterStore store, ClusterEntities entities, ChangeSignal changed,
    TimeProvider time, Action<ClusterEntity> onChanged)
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Watches the streams of the entities in use, until cancelled.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        var watches = new Dictionary<ClusterEntity, (CancellationTokenSource Stop, Task Run)>();
        try
        {
            while (true)
            {
                var seen = changed.Count;
                await StopAsync([.. watches.Keys.Except(entities.All)]);
                foreach (var entity in entities.All.Except(watches.Keys).ToList())
                {
                    var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
                    watches[entity] = (stop, WatchAsync(entity, stop.Token));
                }

                await changed.WaitAsync(seen, cancellationToken);
            }
        }
        finally
        {
            await StopAsync([.. watches.Keys]);
        }

        async Task StopAsync(List<ClusterEntity> unused)
        {
            foreach (var entity in unused)
            {
                watches.Remove(entity, out var watch);
                watch.Stop.Cancel();
                await watch.Run;
                watch.Stop.Dispose();
            }
        }
    }

    private async Task WatchAsync(ClusterEntity entity, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                var head = await store.ReadHeadAsync(entity.Id, cancellationToken);
                // The stream may have changed while it was not watched.
                onChanged(entity);
                await foreach (var e in store.WatchAsync(entity.Id, head.LastSequenceNr + 1, cancellationToken))
                {
                    if (e.SequenceNr > entity.SequenceNr || entities.Shared.Contains(entity))
                        onChanged(entity);
                }
            }
            catch (Exception e) when (e is JournalException or StreamGapException)
            {
                // The watch of the leases reports the same outage.
                await NoThrow.Delay(RetryAfter, time, cancellationToken);
            }
            catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
            {
                return;
            }
        }
    }
}
