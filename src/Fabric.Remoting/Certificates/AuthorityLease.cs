using Fabric.Cluster;

namespace Fabric.Remoting;

/// <summary>
/// Stores the CA of the agents' TLS certificates in a lease of the cluster store. Read access to the store is then enough to join the cluster.
/// </summary>
public sealed class AuthorityLease(IClusterStore store) : ISharedRecord
{
    private const string Name = "authority/remoting";

    // The store never expires a lease; only the agents that watch it do. No agent watches this one, so its duration has no effect.
    private static readonly TimeSpan Unlimited = TimeSpan.FromDays(365);

    public async ValueTask<SharedValue?> ReadAsync(CancellationToken cancellationToken)
    {
        var leases = await store.ReadLeasesAsync(Name, cancellationToken);
        return leases.FirstOrDefault(l => l.Name == Name) is { } lease ? new SharedValue(lease.Version, lease.Value) : null;
    }

    public async ValueTask<bool> TryWriteAsync(ReadOnlyMemory<byte> value, long expectedVersion, CancellationToken cancellationToken) =>
        await store.PutLeaseAsync(Name, value, Unlimited, expectedVersion, cancellationToken) is LeaseOutcome.Done;
}
