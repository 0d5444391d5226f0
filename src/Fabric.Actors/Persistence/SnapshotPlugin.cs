using Akka.Actor;
using Akka.Persistence;

namespace Fabric.Actors;

/// <summary>The Akka.Persistence snapshot store on Fabric's journals. Akka instantiates it from fabric.conf.</summary>
public sealed class SnapshotPlugin : ActorBase
{
    private readonly HostExtension _actors = HostExtension.Of(Context.System);

    protected override bool Receive(object message)
    {
        switch (message)
        {
            case LoadSnapshot load:
                if (_actors.SlotOf(Sender) is { } slot)
                    _ = LoadAsync(load, slot, Sender, Self);
                return true;
            case SaveSnapshot save:
                _ = SaveAsync(save, Sender, Self);
                return true;
            default:
                return false;
        }
    }

    private static async Task LoadAsync(LoadSnapshot load, EntitySlot slot, IActorRef sender, IActorRef self)
    {
        try
        {
            sender.Tell(new LoadSnapshotResult(await FindAsync(load.PersistenceId, slot), load.ToSequenceNr), self);
        }
        catch (Exception e)
        {
            sender.Tell(new LoadSnapshotFailed(e), self);
        }
    }

    private static async Task<SelectedSnapshot?> FindAsync(string id, EntitySlot slot)
    {
        if (slot.Cached is { } cached)
            return new SelectedSnapshot(new SnapshotMetadata(id, cached.SequenceNr, DateTime.UnixEpoch), cached);
        var snapshot = await slot.Host.ReadAsync(slot, () => slot.Kind.Journal.ReadSnapshotAsync(slot.Id, slot.Host.Stopping).AsTask());
        if (snapshot is null)
            return null;
        slot.Host.ObserveTimestamp(slot.Id, snapshot.Hlc);
        return new SelectedSnapshot(new SnapshotMetadata(id, snapshot.SequenceNr, DateTime.UnixEpoch), snapshot);
    }

    private static async Task SaveAsync(SaveSnapshot save, IActorRef sender, IActorRef self)
    {
        var (slot, snapshot) = (NewSnapshot)save.Snapshot;
        try
        {
            if (!await HasRecentAsync(snapshot, slot))
                await StoreAsync(snapshot, slot);
            slot.SnapshotSequenceNr = Math.Max(slot.SnapshotSequenceNr, snapshot.SequenceNr);
            sender.Tell(new SaveSnapshotSuccess(save.Metadata), self);
        }
        catch (Exception e)
        {
            // Report the failure here, because the entity may already be passivated.
            if (!slot.Host.Stopping.IsCancellationRequested)
                slot.Host.Observer.SnapshotFailed(snapshot.Stream, e.Message);
            sender.Tell(new SaveSnapshotFailure(save.Metadata, e), self);
        }
    }

    /// <summary>Whether a shared stream already has a recent snapshot. One becomes due for all its writers at about the same event.</summary>
    private static async Task<bool> HasRecentAsync(Snapshot snapshot, EntitySlot slot) => slot.Kind.Shared is not null
        && await slot.Kind.Journal.ReadHeadAsync(snapshot.Stream, slot.Host.Stopping) is { SnapshotSequenceNr: > 0 and var stored }
        && snapshot.SequenceNr - stored < slot.Host.Options.SnapshotEvery / 2;

    private static async Task StoreAsync(Snapshot snapshot, EntitySlot slot)
    {
        await slot.Kind.Journal.SaveSnapshotAsync(snapshot, slot.Host.Stopping);
        if (slot.Kind.Shared is { } shared)
            await PruneAsync(snapshot, shared.KeepEvents, slot);
    }

    /// <summary>Reads the snapshot back to verify it, then prunes the events that it covers, except the last <paramref name="keepEvents"/>.</summary>
    private static async Task PruneAsync(Snapshot snapshot, int keepEvents, EntitySlot slot)
    {
        var (journal, stopping) = (slot.Kind.Journal, slot.Host.Stopping);
        if (await journal.ReadSnapshotAsync(snapshot.Stream, stopping) is not { } stored || stored.SequenceNr < snapshot.SequenceNr)
            throw new JournalException($"save snapshot of {snapshot.Stream}", "it can't be read back", isTransient: true);
        if (snapshot.SequenceNr > keepEvents)
            await journal.PruneAsync(snapshot.Stream, snapshot.SequenceNr - keepEvents, stopping);
    }
}

/// <summary>A snapshot to save. It carries the slot, because the actor may stop before the plugin handles it.</summary>
internal sealed record NewSnapshot(EntitySlot Slot, Snapshot Snapshot);
