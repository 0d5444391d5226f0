using System.Collections.Immutable;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Fabric.Actors;
using Fabric.Kubernetes;

namespace Fabric.Cluster;

/// <summary>Leases as Lease objects (coordination.k8s.io), whose resourceVersion is the version.</summary>
internal sealed class KubernetesLeaseStore(IKubernetesApi api, JournalNames names, TimeProvider time, StoreLoop loop)
{
    /// <summary>The duration that is assumed while no known lease has one.</summary>
    private static readonly TimeSpan DefaultDuration = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MinIdleTimeout = TimeSpan.FromSeconds(1);

    /// <summary>How long a watch may take to deliver a change that is already stored.</summary>
    private static readonly TimeSpan WatchDelay = TimeSpan.FromSeconds(2);

    private const int LeasesPerPage = 500;

    private readonly KubernetesLeaseCodec _codec = new(names);
    private readonly List<KubernetesLeaseWatch> _watches = [];

    /// <summary>Completes once all watches have ended.</summary>
    public Task WatchesCompleted => Task.WhenAll(_watches.Select(w => w.Running));

    public async ValueTask<LeaseOutcome> PutAsync(string name, ReadOnlyMemory<byte> value, TimeSpan duration, long expectedVersion,
        CancellationToken cancellationToken)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(duration, TimeSpan.Zero);
        var lease = _codec.Encode(name, value, duration, expectedVersion, time.GetUtcNow());
        // This is a patch, because a PUT would create a Lease that no longer exists (coordination.k8s.io, AllowCreateOnUpdate). A patch that names a
        // resourceVersion takes effect only on that version.
        return await WriteLeaseAsync(name, expectedVersion, async token => KubernetesLeaseCodec.Version(expectedVersion == 0
            ? await api.CreateAsync(LeaseObject.Resource, lease, token)
            : await api.PatchAsync(LeaseObject.Resource, names.Namespace, lease.Metadata.Name!, Patch(lease), null, token)),
            cancellationToken);
    }

    /// <remarks>
    /// The API does not return a deletion's version, so this returns the deleted version plus one. The lease never gets that number, because the deletion
    /// or a write to another object has used it.
    /// </remarks>
    public async ValueTask<LeaseOutcome> DeleteAsync(string name, long expectedVersion, CancellationToken cancellationToken)
    {
        var preconditions = new DeletePreconditions(ResourceVersion: expectedVersion.ToString(CultureInfo.InvariantCulture));
        return await WriteLeaseAsync(name, expectedVersion, async token =>
            // A caller that expects version 0 expects no lease.
            await api.DeleteAsync(LeaseObject.Resource, names.Namespace, _codec.ObjectName(name), preconditions, token) || expectedVersion == 0
                ? expectedVersion + 1
                : null, cancellationToken);
    }

    public async ValueTask<ImmutableArray<Lease>> ReadAsync(string prefix, CancellationToken cancellationToken) => await loop.TryAsync(
        $"read leases {prefix}", async token => (await ListLeasesAsync(prefix, token)).Leases, KubernetesClusterStore.CallTimeout, cancellationToken);

    public void FailWatches(JournalException failure)
    {
        foreach (var watch in _watches)
            watch.Fail(failure);
    }

    public async IAsyncEnumerable<LeaseChanges> WatchAsync(string prefix,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        KubernetesLeaseWatch? watch = null;
        try
        {
            (var leases, watch) = await loop.TryAsync(
                $"watch leases {prefix}", token => ListAndWatchAsync(prefix, token), KubernetesClusterStore.CallTimeout, cancellationToken);
            var (current, idleTimeout) = (watch, IdleTimeout(leases.Select(l => l.Duration)));
            yield return new LeaseChanges(true, [.. leases.Select(l => new LeaseChange(l.Name, l))]);
            while (true)
            {
                var changes = await loop.TryAsync(
                    $"watch leases {prefix}", token => NextLeasesAsync(current, idleTimeout, token), null, cancellationToken);
                idleTimeout = IdleTimeout(changes.Select(c => c.Lease?.Duration ?? DefaultDuration).Append(idleTimeout * 2));
                yield return new LeaseChanges(false, changes);
            }
        }
        finally
        {
            if (watch is not null)
                loop.Post(() => RemoveWatch(watch));
        }
    }

    private static ApiPatch.Merge Patch(LeaseObject lease) => new(JsonSerializer.SerializeToUtf8Bytes(lease, LeaseObject.Resource.Json));

    /// <param name="write">Gives the lease's new version; null: there is no such lease.</param>
    private async Task<LeaseOutcome> WriteLeaseAsync(
        string name, long expectedVersion, Func<CancellationToken, Task<long?>> write, CancellationToken cancellationToken)
    {
        try
        {
            return await loop.RunAsync<LeaseOutcome>(async token =>
            {
                try
                {
                    return await write(token) is { } version ? new LeaseOutcome.Done(version) : new LeaseOutcome.Conflict(null);
                }
                catch (KubernetesException e) when (e.Fault is ApiFault.Conflict or ApiFault.AlreadyExists or ApiFault.NotFound)
                {
                    // If the lease still has the expected version, there was no conflict: a quota or a webhook rejected the write.
                    var current = await ReadLeaseAsync(name, token);
                    return (current?.Version ?? 0) == expectedVersion
                        ? new LeaseOutcome.Unknown(JournalHints.Describe(e, names.Namespace))
                        : new LeaseOutcome.Conflict(current);
                }
            }, KubernetesClusterStore.LeaseWriteTimeout, cancellationToken);
        }
        catch (KubernetesException e)
        {
            return new LeaseOutcome.Unknown(JournalHints.Describe(e, names.Namespace));
        }
        catch (JournalException e) when (e.IsTransient)
        {
            return new LeaseOutcome.Unknown(e.Message);
        }
    }

    private async Task<Lease?> ReadLeaseAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            return KubernetesLeaseCodec.Decode(
                await api.GetAsync(LeaseObject.Resource, names.Namespace, _codec.ObjectName(name), cancellationToken));
        }
        catch (KubernetesException e) when (e.Fault == ApiFault.NotFound)
        {
            return null;
        }
    }

    private async Task<(ImmutableArray<Lease> Leases, string Version)> ListLeasesAsync(string prefix, CancellationToken cancellationToken)
    {
        var leases = new List<Lease>();
        string? next = null;
        while (true)
        {
            var page = await api.ListAsync(LeaseObject.Resource, _codec.Query(prefix), LeasesPerPage, next, null, cancellationToken);
            leases.AddRange(page.Items.Select(KubernetesLeaseCodec.Decode).OfType<Lease>()
                .Where(l => l.Name.StartsWith(prefix, StringComparison.Ordinal)));
            next = page.Continue;
            if (next is null)
                return ([.. leases.OrderBy(l => l.Name, StringComparer.Ordinal)], page.ResourceVersion);
        }
    }

    private async Task<(ImmutableArray<Lease> Leases, KubernetesLeaseWatch Watch)> ListAndWatchAsync(
        string prefix, CancellationToken cancellationToken)
    {
        var (leases, version) = await ListLeasesAsync(prefix, cancellationToken);
        var watch = new KubernetesLeaseWatch(api, _codec.Query(prefix), prefix, version);
        watch.Begin(loop.Lifetime);
        _watches.Add(watch);
        return (leases, watch);
    }

    /// <exception cref="JournalException">The watch was interrupted, or misses changes.</exception>
    private async Task<ImmutableArray<LeaseChange>> NextLeasesAsync(
        KubernetesLeaseWatch watch, TimeSpan idleTimeout, CancellationToken cancellationToken)
    {
        while (true)
        {
            var changes = await watch.NextAsync(time, idleTimeout, cancellationToken);
            if (changes.IsEmpty && await HasChangedAsync(watch, cancellationToken))
            {
                // The change may be in flight. If it does not arrive, the connection is dead, or the server lags.
                changes = await watch.NextAsync(time, WatchDelay, cancellationToken);
                if (changes.IsEmpty)
                {
                    throw new JournalException(
                        $"watch leases {watch.Prefix}", "the watch has missed changes of leases", isTransient: true);
                }
            }
            if (!changes.IsEmpty)
                return changes;
        }
    }

    // Missing renewals make a holder look dead, so one list verifies that the watch has missed nothing.
    private async Task<bool> HasChangedAsync(KubernetesLeaseWatch watch, CancellationToken cancellationToken)
    {
        using var timeout = new CancellationTokenSource(WatchDelay, time);
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            var (leases, _) = await ListLeasesAsync(watch.Prefix, linked.Token);
            return leases.Any(l => l.Version > watch.LastVersion);
        }
        catch (OperationCanceledException) when (timeout.IsCancellationRequested && !cancellationToken.IsCancellationRequested)
        {
            throw new JournalException($"watch leases {watch.Prefix}", "the API server does not answer", isTransient: true);
        }
    }

    private void RemoveWatch(KubernetesLeaseWatch watch)
    {
        _watches.RemoveAll(w => w == watch || w.Running.IsCompleted);
        watch.Dispose();
    }

    /// <summary>The idle time before a watch is verified: half the shortest duration, which exceeds a renewal interval but precedes expiry.</summary>
    private static TimeSpan IdleTimeout(IEnumerable<TimeSpan> durations)
    {
        var shortest = durations.Where(d => d > TimeSpan.Zero).DefaultIfEmpty(DefaultDuration).Min();
        return shortest / 2 > MinIdleTimeout ? shortest / 2 : MinIdleTimeout;
    }
}
