using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Contracts;
using Fabric.Messages;

namespace Fabric.Simulation;

/// <summary>The one cluster store of a run, and who reaches it.</summary>
internal class ClusterStoreState(SimulationRun run)
{
    private readonly SortedSet<string> _cutOff = new(StringComparer.Ordinal);
    private readonly List<IStoreClient> _clients = [];
    private bool _isDown;

    /// <summary>What took effect; everything in it completes at once.</summary>
    public MemoryClusterStore Disk { get; } = new();

    protected SimulationRun Run => run;

    public StoreFaults Faults { get; set; } = StoreFaults.None;

    /// <summary>Told of every append that took effect, before its answer is under way.</summary>
    public required Action<Append> Written { get; init; }

    public bool IsDown
    {
        get => _isDown;
        set
        {
            _isDown = value;
            run.Loop.Note(value ? "the cluster store is gone" : "the cluster store is back");
            if (value)
                BreakWatches(_ => true, "the store is gone");
        }
    }

    /// <summary>Whether the run loses events on purpose. Otherwise no node may rebuild a stream, and the ledgers check each append.</summary>
    public bool LosesEvents { get; init; }

    /// <summary>Nodes that read from a cache which has stopped following the store.</summary>
    public SortedSet<string> Stale { get; } = new(StringComparer.Ordinal);

    public IReadOnlyCollection<string> CutOff => _cutOff;

    public bool IsReachedBy(string node) => !_isDown && !_cutOff.Contains(node);

    /// <summary>The store as the agent in a process reaches it.</summary>
    public virtual IClusterStore Connect(SimulatedProcess process, string node) => new SimulatedClusterStore(process, node, this);

    public void Attend(IStoreClient client)
    {
        _clients.RemoveAll(c => !c.IsAlive);
        _clients.Add(client);
    }

    public void Partition(string node)
    {
        if (!_cutOff.Add(node))
            return;
        run.Loop.Note($"{node} is cut off from the store");
        BreakWatches(c => c.Node == node, "no answer");
    }

    public void Reconnect(string node)
    {
        if (_cutOff.Remove(node))
            run.Loop.Note($"{node} reaches the store again");
    }

    /// <summary>Ends the watches of some clients at once; they are free to begin anew.</summary>
    public void BreakWatches(Func<IStoreClient, bool> whose, string reason)
    {
        foreach (var client in _clients.Where(c => c.IsAlive && whose(c)).ToArray())
            client.BreakWatches(reason);
    }

    /// <summary>Holds a watch's next change back while the node's cache is stale.</summary>
    public async Task WhileStaleAsync(string node, TimeProvider time, CancellationToken cancellationToken)
    {
        while (Stale.Contains(node))
            await Task.Delay(TimeSpan.FromSeconds(1), time, cancellationToken);
    }

    public bool Replace(StreamReplacement replacement)
    {
        run.Check(LosesEvents, $"{replacement.Expected.Stream} is rebuilt only if the store has lost events");
        run.Loop.Note($"store: {replacement.Commit.Writer} rebuilds {replacement.Expected.Stream} at {replacement.Snapshot.SequenceNr}");
        return Disk.ReplaceAsync(replacement, CancellationToken.None).Result;
    }

    /// <returns>Restores the backup.</returns>
    public virtual Action BackUp()
    {
        var backup = new MemoryClusterStore();
        backup.CopyFrom(Disk, _ => true);
        return () => Disk.CopyFrom(backup, _ => true);
    }

    /// <summary>Deletes each of the store's objects with this probability.</summary>
    public virtual void Delete(double share) => Disk.CopyFrom(new MemoryClusterStore(), _ => run.Random.Chance(share));

    public virtual void DeleteLease(string name)
    {
        // Everything in memory completes at once.
        if (Disk.ReadLeasesAsync(name, CancellationToken.None).Result is not [{ } lease, ..])
            return;
        run.Loop.Note($"somebody deletes lease {lease.Name}");
        _ = Disk.DeleteLeaseAsync(lease.Name, lease.Version, CancellationToken.None).Result;
    }

    /// <summary>Drops what a snapshot covers, as the store's or an operator's compaction does whenever it likes.</summary>
    public virtual void Compact(PersistenceId stream)
    {
        // Everything in memory completes at once.
        var head = Disk.ReadHeadAsync(stream, CancellationToken.None).Result;
        if (head.SnapshotSequenceNr == 0)
            return;
        run.Loop.Note($"{stream} is pruned through {head.SnapshotSequenceNr}");
        _ = Disk.PruneAsync(stream, head.SnapshotSequenceNr, CancellationToken.None).IsCompletedSuccessfully;
    }
}
