using System.Collections.Immutable;

namespace Fabric.Cluster;

/// <summary>The nodes' leases as the leader observes them. Decoded values are cached, because each reconciliation reads all of them.</summary>
internal sealed class NodeLeases(LeaseObserver observer)
{
    private Dictionary<string, (ReadOnlyMemory<byte> Value, NodeLeaseRecord? Record)> _decoded = [];

    /// <returns>Each lease with its record, which is null if this version can't read it.</returns>
    public ImmutableArray<(Lease Lease, LeaseLiveness Liveness, NodeLeaseRecord? Record)> Snapshot()
    {
        var (leases, before) = (observer.Snapshot(), _decoded);
        _decoded = new(leases.Length, StringComparer.Ordinal);
        foreach (var (lease, _) in leases)
        {
            var isCached = before.TryGetValue(lease.Name, out var cached) && cached.Value.Span.SequenceEqual(lease.Value.Span);
            _decoded[lease.Name] = (lease.Value, isCached ? cached.Record : NodeLeaseRecord.TryDecode(lease.Value.Span));
        }
        return [.. leases.Select(observed => (observed.Lease, observed.Liveness, _decoded[observed.Lease.Name].Record))];
    }
}
