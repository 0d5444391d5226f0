using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using Fabric.Actors;
using Fabric.Cluster.EtcdApi;

namespace Fabric.Cluster;

/// <summary>
/// Leases: plain keys, whose mod revision is the version (docs/decisions/0010-etcd-leases-are-plain-keys.md).
/// </summary>
internal sealed class EtcdLeases(EtcdClient client, EtcdKeys keys, EtcdWatches watches, StoreLoop loop, TimeProvider time)
{
    /// <summary>The duration that is assumed while no known lease has one.</summary>
    private static readonly TimeSpan DefaultDuration = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MinIdleTimeout = TimeSpan.FromSeconds(1);

    public async ValueTask<LeaseOutcome> PutLeaseAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(duration, TimeSpan.Zero);
        var put = EtcdRequests.Put(keys.Lease(name), EtcdRecords.EncodeLease(value, duration));
        return await loop.RunAsync(token => WriteLeaseAsync(name, put, expectedVersion, token), null, cancellationToken);
    }

    public async ValueTask<LeaseOutcome> DeleteLeaseAsync(string name, long expectedVersion, CancellationToken cancellationToken)
    {
        var delete = EtcdRequests.Delete(keys.Lease(name));
        return await loop.RunAsync(token => WriteLeaseAsync(name, delete, expectedVersion, token), null, cancellationToken);
    }

    public async ValueTask<ImmutableArray<Lease>> ReadLeasesAsync(string prefix, CancellationToken cancellationToken) => await loop.TryAsync(
        $"read leases {prefix}", async token => (await ListAsync(prefix, token)).Leases, null, cancellationToken);

    public async IAsyncEnumerable<LeaseChanges> WatchLeasesAsync(string prefix,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        EtcdLeaseWatch? watch = null;
        try
        {
            (var leases, watch) = await loop.TryAsync($"watch leases {prefix}", token => ListAndWatchAsync(prefix, token), null, cancellationToken);
            var (current, idleTimeout) = (watch, IdleTimeout(leases.Select(l => l.Duration)));
            yield return new LeaseChanges(true, [.. leases.Select(l => new LeaseChange(l.Name, l))]);
            while (true)
            {
                var changes = await loop.TryAsync(
                    $"watch leases {prefix}", token => NextLeasesAsync(prefix, current, idleTimeout, token), null, cancellationToken);
                idleTimeout = IdleTimeout(changes.Select(c => c.Lease?.Duration ?? DefaultDuration).Append(idleTimeout * 2));
                yield return new LeaseChanges(false, changes);
            }
        }
        finally
        {
            if (watch is not null)
                loop.Post(() => watches.RemoveLeaseWatch(watch));
        }
    }

    private async Task<LeaseOutcome> WriteLeaseAsync(
        string name, RequestOp write, long expectedVersion, CancellationToken cancellationToken)
    {
        var key = keys.Lease(name);
        try
        {
            var response = await client.TxnAsync(new TxnRequest
            {
                Compare = { EtcdRequests.ModRevisionEquals(key, expectedVersion) },
                Success = { write },
                Failure = { EtcdRequests.Get(key) },
            }, cancellationToken);
            if (response.Succeeded)
                return new LeaseOutcome.Done(response.Header.Revision);
            return new LeaseOutcome.Conflict(
                response.Responses[0].ResponseRange.Kvs is [var row, ..] ? EtcdRecords.DecodeLease(name, row) : null);
        }
        catch (EtcdException e)
        {
            return new LeaseOutcome.Unknown(e.Message);
        }
    }

    private async Task<(ImmutableArray<Lease> Leases, long Revision)> ListAsync(string prefix, CancellationToken cancellationToken)
    {
        var response = await client.RangeAsync(new RangeRequest { Key = keys.Lease(prefix), RangeEnd = keys.LeasesEnd(prefix) }, cancellationToken);
        return ([.. response.Kvs.Select(row => EtcdRecords.DecodeLease(keys.LeaseName(row.Key), row))], response.Header.Revision);
    }

    private async Task<(ImmutableArray<Lease> Leases, EtcdLeaseWatch Watch)> ListAndWatchAsync(string prefix, CancellationToken cancellationToken)
    {
        var (leases, revision) = await ListAsync(prefix, cancellationToken);
        return (leases, watches.AddLeaseWatch(keys.Lease(prefix), keys.LeasesEnd(prefix), revision + 1, loop.Lifetime));
    }

    /// <exception cref="EtcdException">The watch misses changes.</exception>
    private async Task<ImmutableArray<LeaseChange>> NextLeasesAsync(
        string prefix, EtcdLeaseWatch watch, TimeSpan idleTimeout, CancellationToken cancellationToken)
    {
        while (true)
        {
            var changes = await watch.Watch.NextAsync(time, idleTimeout, cancellationToken);
            if (changes is { IsEmpty: true } && await HasChangedAsync(prefix, watch, cancellationToken))
            {
                // The change may be in flight. If it does not arrive, the connection is dead, or the member lags.
                changes = await watch.Watch.NextAsync(time, EtcdClusterStore.AttemptTimeout, cancellationToken);
                if (changes is { IsEmpty: true })
                {
                    const string MissedChanges = "the watch has missed changes of leases";
                    watch.Feed.Restart(MissedChanges);
                    throw new EtcdException(client.Current, MissedChanges, EtcdFault.Member, isKnownNotApplied: true);
                }
            }
            if (changes is not { } received)
                throw new JournalException($"watch leases {prefix}", "the watch can't resume, because etcd was compacted or restored", isTransient: true);
            if (!received.IsEmpty)
                return [.. received.Select(ToLeaseChange)];
        }
    }

    // Missing renewals make a holder look dead, so one small request verifies that the watch has missed nothing.
    private async Task<bool> HasChangedAsync(string prefix, EtcdLeaseWatch watch, CancellationToken cancellationToken)
    {
        var response = await client.RangeAsync(new RangeRequest
        {
            Key = keys.Lease(prefix), RangeEnd = keys.LeasesEnd(prefix), Limit = 1, MinModRevision = watch.Feed.NextRevision, KeysOnly = true,
        }, cancellationToken);
        return response.Kvs.Count > 0;
    }

    private LeaseChange ToLeaseChange(Event e)
    {
        var name = keys.LeaseName(e.Kv.Key);
        return new LeaseChange(name, e.Type == Event.Types.EventType.Delete ? null : EtcdRecords.DecodeLease(name, e.Kv));
    }

    /// <summary>The idle time before a watch is verified: half the shortest duration, which exceeds a renewal interval but precedes expiry.</summary>
    private static TimeSpan IdleTimeout(IEnumerable<TimeSpan> durations)
    {
        var shortest = durations.Where(d => d > TimeSpan.Zero).DefaultIfEmpty(DefaultDuration).Min();
        return shortest / 2 > MinIdleTimeout ? shortest / 2 : MinIdleTimeout;
    }
}
