using System.Text;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>
/// Lets one node at a time restore an event stream that the cluster store has lost. Compare-and-set would be safe without it, but thousands of nodes would
/// upload their replicas.
/// </summary>
internal sealed class RebuildLock(IClusterStore store, PersistenceId stream, NodeName node, TimeProvider time)
{
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(10);

    private readonly string _name = $"rebuild/{stream}";
    private readonly byte[] _value = Encoding.UTF8.GetBytes($"\"{node}\"");
    private (long Version, long Since) _seen;

    /// <summary>Runs the work, unless another node holds the lock.</summary>
    /// <exception cref="JournalException">The store is unavailable.</exception>
    public async Task TryRunAsync(Func<Task> work, CancellationToken cancellationToken)
    {
        var lease = (await store.ReadLeasesAsync(_name, cancellationToken)).FirstOrDefault(l => l.Name == _name);
        if (lease is not null && !lease.Value.Span.SequenceEqual(_value))
        {
            if (lease.Version != _seen.Version)
                _seen = (lease.Version, time.GetTimestamp());
            if (time.GetElapsedTime(_seen.Since) < Duration)
                return;
        }

        var outcome = await store.PutLeaseAsync(_name, _value, Duration, lease?.Version ?? 0, cancellationToken);
        if (outcome is LeaseOutcome.Unknown unknown)
            throw new JournalException($"rebuild {stream}", unknown.Reason, isTransient: true);
        if (outcome is not LeaseOutcome.Done held)
            return;
        try
        {
            await work();
        }
        finally
        {
            await store.DeleteLeaseAsync(_name, held.Version, cancellationToken);
        }
    }
}
