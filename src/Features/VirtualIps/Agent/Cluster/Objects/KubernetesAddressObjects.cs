using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>The cluster's AddressPools, and the objects that claim their addresses. An instance serves one leader term.</summary>
/// <remarks>Not thread-safe: use it on a single event loop.</remarks>
/// <param name="otherSources">The kinds of claims other than Services.</param>
/// <param name="node">The source of the Events on the objects.</param>
/// <param name="log">Receives a failure message, only once while the failure lasts.</param>
public sealed class KubernetesAddressObjects(IKubernetesApi api, ServiceWatches watches, IEnumerable<IAddressClaimSource> otherSources, NodeName node,
    WorkQueues queues, ILogger log) : IAddressObjects
{
    private readonly Informer<AddressPoolObject, AddressPoolObject> _pools =
        new(api, AddressPoolObject.Resource, ObjectQuery.All, p => p, queues.Time, log) { IsOptional = true };

    private readonly ImmutableArray<IAddressClaimSource> _sources = [new ServiceClaimSource(watches), .. otherSources];
    private readonly ObjectWriter _writer = new(api, queues, "address-objects", "the status of address pools and Services can't be written", log);
    private (long Changes, AddressObservation? Objects)? _cache;

    public ChangeSignal Changed { get; } = new();

    public AddressObservation? Snapshot()
    {
        if (_cache?.Changes != Changed.Count)
            _cache = (Changed.Count, _pools.HasSynced ? Observe() : null);
        return _cache.Value.Objects;
    }

    public async Task<TimeSpan?> PrepareAsync(ImmutableArray<AddressClaim> claims, Dictionary<string, string> refusals, CancellationToken cancellationToken)
    {
        TimeSpan? next = null;
        foreach (var source in _sources)
            next = LeaderTerm.MinDelay(next, await source.PrepareAsync(claims, refusals, cancellationToken));
        return next;
    }

    // Every change of the objects makes the controller set the desired statuses again.
    public void SetDesiredStatus(AddressStatuses statuses) =>
        new AddressStatusPublisher(_writer, node, queues.Time).Publish(_pools.Objects.Values, _sources.SelectMany(s => s.Objects), statuses);

    public async Task RunAsync(CancellationToken cancellationToken)
    {
        try
        {
            await TaskGroup.RunAsync(token => [_pools.RunAsync(token), _pools.Changed.ForwardAsync(Changed, token),
                .. _sources.Select(s => s.RunAsync(_writer, Changed, token)), _writer.RunAsync(token)], cancellationToken);
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
        }
    }

    private AddressObservation? Observe()
    {
        var pools = _pools.Objects.Values.OrderByDescending(p => p.Spec?.Priority ?? 0).ThenBy(p => p.Metadata.Name, StringComparer.Ordinal).ToList();
        var claims = _sources.Select(s => s.Claims(pools)).ToList();
        if (claims.Exists(c => c is null))
            return null;
        ImmutableArray<PoolObservation> observed = [.. pools.Select(AddressPoolReader.Read)];
        PoolObservation[] manual = [.. observed.Where((_, i) => pools[i].Spec?.AutoAssign == false)];
        return new(observed, [.. claims.SelectMany(c => c!.Value).Select(claim => manual.Aggregate(claim, RemoveUnrequestedPool))]);
    }

    /// <summary>Removes a pool with <c>autoAssign: false</c> from a claim that requests neither the pool nor one of its addresses.</summary>
    /// <remarks>An address in the object's status counts as a request, so that it survives a takeover from another load balancer.</remarks>
    private static AddressClaim RemoveUnrequestedPool(AddressClaim claim, PoolObservation pool) =>
        claim.RequestedPool == pool.Ref.Name
        || claim.RequestedAddresses.Concat(claim.StatusAddresses).Any(address => pool.Ranges.Any(range => range.Contains(address)))
            ? claim
            : claim with { Pools = claim.Pools.Remove(pool.Ref.Name) };
}
