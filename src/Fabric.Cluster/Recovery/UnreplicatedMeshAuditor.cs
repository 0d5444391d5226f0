using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Checks for lost events in the meshes (tunnel peer lists) that the leader writes but has no replica of, as it is not in their networks.</summary>
/// <remarks>Such a mesh is rebuilt from what the store still has. Its nodes then merge in their replicas, and the leader derives the rest.</remarks>
internal sealed class UnreplicatedMeshAuditor(IClusterStore store, ReplicaSettings settings, TimeProvider time)
{
    private static readonly VtepMesh s_entity = new();

    private readonly SortedSet<PersistenceId> _used = [];

    public void MarkUsed(PersistenceId stream)
    {
        if (stream.Kind == s_entity.Kind)
            _used.Add(stream);
    }

    /// <summary>Checks the meshes that were used since the last audit.</summary>
    public async Task AuditAsync(Func<PersistenceId, bool> hasReplica, CancellationToken cancellationToken)
    {
        _used.RemoveWhere(stream => hasReplica(stream));
        try
        {
            foreach (var stream in _used.ToList())
            {
                var head = await store.ReadHeadAsync(stream, cancellationToken);
                if (await StreamAudit.HasGapAsync(store, head, cancellationToken))
                {
                    await new StreamRebuilder<VtepMesh.State>(s_entity, store, settings, time).RebuildAsync(
                        head, RebuildCause.Incomplete, new(s_entity.Initial, StreamPosition.Start, default, null), null, 0, cancellationToken);
                }
                else
                {
                    _used.Remove(stream);
                }
            }
        }
        catch (JournalException)
        {
            // The next audit retries. The streams' watches report an unavailable store.
        }
    }
}
