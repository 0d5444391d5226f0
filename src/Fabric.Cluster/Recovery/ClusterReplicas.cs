using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster;

/// <summary>This node's replicas of the cluster's streams (docs/decisions/0041-rebuilding-the-store.md). Used on the event loop.</summary>
/// <param name="lifetime">Cancels the requests that the replicas share.</param>
public sealed class ClusterReplicas(IClusterStore store, ICheckpointStore checkpoints, ReplicaSettings settings, WorkQueues queues, CancellationToken lifetime)
{
    /// <summary>How long writes pause after a rebuild, so that other streams can be rebuilt, and nodes with newer replicas can merge them.</summary>
    private static readonly TimeSpan PauseAfterRebuild = TimeSpan.FromSeconds(8);

    /// <summary>A rebuild older than this does not pause writes, for example when an agent starts long after it.</summary>
    private static readonly TimeSpan MaxRebuildAge = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan AuditInterval = TimeSpan.FromSeconds(30);
    private const int AuditsPerFullRead = 20;

    /// <summary>How many nodes check for lost data while the leader can't use the store. Few, because the store may be overloaded.</summary>
    private const int StandbyAuditors = 5;

    private readonly SortedDictionary<PersistenceId, IStreamReplica> _replicas = [];
    private long? _rebuiltAt;

    /// <summary>The latest rebuild of each stream that this agent has seen.</summary>
    public ImmutableSortedDictionary<PersistenceId, StreamRebuilt> Rebuilds { get; private set; } =
        ImmutableSortedDictionary<PersistenceId, StreamRebuilt>.Empty;

    /// <summary>Describes a stream that needs a rebuild; null if none does.</summary>
    public string? DataLoss => _replicas.Where(r => r.Value.DataLoss is not null).Select(r => Describe(r.Key, r.Value.DataLoss!.Value)).FirstOrDefault();

    public ICheckpointStore Checkpoints => checkpoints;

    internal IClusterStore Store => store;

    internal ReplicaSettings Settings => settings;

    internal WorkQueues Queues => queues;

    internal TimeProvider Time => queues.Time;

    internal StoreIdentityReader Identity { get; } = new(store, settings, lifetime);

    internal UnreplicatedMeshAuditor UnreplicatedMeshAuditor { get; } = new(store, settings, queues.Time);

    /// <summary>Why this node must not append now; null if it may.</summary>
    internal string? WritePauseReason => DataLoss ?? (IsPausedAfterRebuild ? "the cluster store was just rebuilt; writes resume in a few seconds" : null);

    /// <summary>Staggers rebuilds, so that the number of nodes that try doubles each second.</summary>
    /// <remarks>The first node also waits, because the deletion of the store's data may still be in progress.</remarks>
    internal TimeSpan RebuildDelay => TimeSpan.FromSeconds(1 + Math.Log2(1 + Rank));

    /// <summary>This node's position among the members, ordered by name.</summary>
    private int Rank => Members?.State?.Members.Keys.Count(n => n.CompareTo(settings.Node.Node) < 0) ?? 0;

    private bool IsPausedAfterRebuild => _rebuiltAt is { } at && Time.GetElapsedTime(at) < PauseAfterRebuild;

    private StreamReplica<Membership.State>? Members => _replicas.Values.OfType<StreamReplica<Membership.State>>().FirstOrDefault();

    /// <summary>Checks the store for data loss that no watch reports: on the leader, and on a few other nodes while the leader fails.</summary>
    /// <param name="isLeaderFailing">Whether the leader can't use the store. It may have found data loss, but have no replica to rebuild from.</param>
    public async Task AuditAsync(Func<bool> isLeader, Func<bool> isLeaderFailing, CancellationToken cancellationToken)
    {
        Membership.State? audited = null;
        for (var round = 1; ; round++)
        {
            await Task.Delay(AuditInterval, Time, cancellationToken);
            var isStandby = !isLeader();
            if (isStandby && !(isLeaderFailing() && Rank < StandbyAuditors))
                continue;
            // Read whole streams after a membership change: a new node needs their snapshots and events, and has no replica to rebuild them from.
            var readsAll = isStandby || round % AuditsPerFullRead == 0 || !ReferenceEquals(audited, Members?.State);
            audited = Members?.State;
            foreach (var replica in _replicas.Values)
            {
                if (readsAll)
                    replica.RequireFullCheck();
                replica.RequestAudit();
            }

            if (isStandby)
                continue;
            // A mesh that this node follows, but could never read, pauses all writes. So the leader may never get as far as using it.
            foreach (var (stream, _) in _replicas.Where(entry => entry.Value is { DataLoss: not null, HasState: false }))
                UnreplicatedMeshAuditor.MarkUsed(stream);
            await UnreplicatedMeshAuditor.AuditAsync(stream => Find(stream) is { HasState: true }, cancellationToken);
        }
    }

    internal static string Describe(PersistenceId stream, RebuildCause cause) =>
        $"{stream} is being rebuilt, because {(cause == RebuildCause.Incomplete ? "parts of it are missing" : "it lacks events that this node has seen")}";

    internal IStreamReplica? Find(PersistenceId stream) => _replicas.GetValueOrDefault(stream);

    internal void Add(PersistenceId stream, IStreamReplica replica) => _replicas[stream] = replica;

    internal void Remove(PersistenceId stream)
    {
        _replicas.Remove(stream);
        ReportLoss();
    }

    internal void ReportLoss() => settings.ReportLoss(DataLoss);

    internal void ObserveRebuild(PersistenceId stream, StreamRebuilt? rebuilt)
    {
        if (rebuilt is null || rebuilt.Cause == RebuildCause.Renumbered || Rebuilds.GetValueOrDefault(stream)?.At == rebuilt.At)
            return;
        Rebuilds = Rebuilds.SetItem(stream, rebuilt);
        if (Time.GetUtcNow() - rebuilt.At >= MaxRebuildAge)
            return;
        if (!IsPausedAfterRebuild)
            settings.OnRebuilt();
        _rebuiltAt = Time.GetTimestamp();
        settings.Log.LogWarning("{Stream}: {Event}", stream, rebuilt.Describe());
    }
}

/// <summary>The node's identity and the callbacks that its replicas share.</summary>
/// <param name="Location">The store's address.</param>
public sealed record ReplicaSettings(NodeRef Node, long Incarnation, string Location, EventCatalog Catalog, ILogger Log)
{
    /// <summary>Receives <see cref="ClusterReplicas.DataLoss"/> after each check.</summary>
    public Action<string?> ReportLoss { get; init; } = _ => { };

    /// <summary>Called once for streams that have just been rebuilt together.</summary>
    public Action OnRebuilt { get; init; } = () => { };

    /// <summary>Identifies the Kubernetes cluster; null outside Kubernetes. Fails with <see cref="JournalException"/>.</summary>
    public Func<CancellationToken, Task<string?>> ReadKubernetesClusterAsync { get; init; } = _ => Task.FromResult<string?>(null);
}
