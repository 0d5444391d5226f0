using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;
using static Fabric.Cluster.LeaderTerm;

namespace Fabric.VirtualIps.Agent;

/// <summary>Allocates virtual IPs from AddressPools to the objects that claim them, assigns each address to a node, and updates the objects' status.</summary>
/// <remarks>Nothing here waits for Kubernetes: it uses the objects as last seen, and a separate loop writes their status.</remarks>
/// <param name="source">Null outside Kubernetes.</param>
public sealed class AddressController(LeaderTerm term, IAddressObjects? source, bool ignoresExcludeLabel) : ISingletonController, IRangeOwner
{
    /// <summary>Keeps a reconciliation pass short, because joining nodes wait for it. The next pass follows at once, and allocates the rest.</summary>
    private const int MaxAllocationsPerPass = 50;

    private static readonly ClusterAddresses s_addresses = new();

    private readonly ClusterEntity<ClusterAddresses.State> _addresses = term.Entities.Get(ClusterAddresses.Stream);
    private readonly QuarantineTimer<IpAddress, ClusterAddresses.AddressQuarantine> _quarantine = new(term.Time);
    private readonly AddressAssigner _assigner = new(term, ignoresExcludeLabel);

    public ClusterEntity Entity => _addresses;

    public IEnumerable<UsedRange> Ranges =>
        _addresses.State.Pools.SelectMany(pool => pool.Value, (pool, range) => new UsedRange(range, $"{range}", $"a range of AddressPool {pool.Key}"));

    public Task WatchAsync(CancellationToken cancellationToken) => source is null
        ? NoThrow.Delay(Timeout.InfiniteTimeSpan, term.Time, cancellationToken)
        : TaskGroup.RunAsync(token => [source.RunAsync(token), source.Changed.ForwardAsync(term.Changed, token)], cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        var (statuses, retry) = source?.Snapshot() is { } objects ? await AllocateAsync(objects, cancellationToken) : default;
        retry = MinDelay(retry, await _assigner.AssignAsync(source?.Snapshot(), cancellationToken));
        if (statuses is not null)
            source!.SetDesiredStatus(statuses with { Assignments = _assigner.Assignments });
        return retry;
    }

    private async Task<(AddressStatuses? Statuses, TimeSpan? Retry)> AllocateAsync(AddressObservation objects, CancellationToken cancellationToken)
    {
        if (await term.LoadAsync(_addresses, cancellationToken) is { } loadRetry)
            return (null, loadRetry);
        if ((objects.Pools.IsEmpty ? [] : await UsedRanges.ReadAsync(term, this, cancellationToken)) is not { } usedRanges)
            return (null, RetryAfter);
        // The nodes may reach the API server at a LoadBalancer IP, which must stay in its pool.
        var essential = (term.Settings.Dependencies?.Essential.Keys ?? [])
            .Where(address => !_addresses.State.Allocations.ContainsKey(address) && !_addresses.State.Quarantined.ContainsKey(address));
        var verdicts = PoolVerdict.ValidateAll(objects.Pools, usedRanges, term.Interfaces.ReservedAddresses.Union(essential));
        if (await SetPoolsAsync(verdicts, cancellationToken) is { } poolsRetry)
            return (null, poolsRetry);
        var refused = new Dictionary<string, string>(StringComparer.Ordinal);
        var prepareRetry = await source!.PrepareAsync(objects.Claims, refused, cancellationToken);
        if (await ReleaseAsync(objects.Claims, cancellationToken) is { } releaseRetry)
            return (null, releaseRetry);
        var (expired, next) = _quarantine.Update(_addresses.State.Quarantined, term.Settings.Quarantine);
        if (!expired.IsEmpty
            && term.RetryIfFailed(await _addresses.AskAsync(new ClusterAddresses.Command.EndQuarantine(expired), cancellationToken)) is { } retryAfter)
            return (null, retryAfter);
        var (refusals, retry) = await AllocateClaimsAsync(objects.Claims, cancellationToken);
        var allocations = AllocationsByUid();
        var statuses = new AddressStatuses(
            verdicts.ToImmutableSortedDictionary(v => v.Pool.Ref.Uid, v => v.ToReport(_addresses.State), StringComparer.Ordinal),
            objects.Claims.Where(s => refusals.Contains(s.Ref.Uid)).ToImmutableSortedDictionary(s => s.Ref.Uid, StatusOf, StringComparer.Ordinal));
        return (statuses, MinDelay(MinDelay(next, prepareRetry), retry));

        AddressClaimStatus StatusOf(AddressClaim s) => Evaluate(s, allocations).DesiredStatus(
            [.. refusals[s.Ref.Uid].OfType<string>(), .. refused.TryGetValue(s.Ref.Uid, out var reason) ? [reason] : Array.Empty<string>()]);
    }

    private async Task<TimeSpan?> SetPoolsAsync(ImmutableArray<PoolVerdict> verdicts, CancellationToken cancellationToken)
    {
        var present = verdicts.ToDictionary(v => v.Pool.Ref.Name, StringComparer.Ordinal);
        foreach (var poolName in _addresses.State.Pools.Keys.Where(p => !present.TryGetValue(p, out var v) || v.Fault is not null).ToList())
        {
            var verdict = present.GetValueOrDefault(poolName);
            var remove = new ClusterAddresses.Command.RemovePool(poolName, verdict?.Fault ?? "its object was deleted");
            if (term.RetryIfFailed(await _addresses.AskAsync(remove, cancellationToken, verdict?.Pool.Ref)) is { } retry)
                return retry;
        }
        foreach (var (pool, _, _) in verdicts.Where(v => v.Fault is null))
        {
            var set = new ClusterAddresses.Command.SetPool(pool.Ref.Name, pool.Ranges);
            if (WouldChange(set) && term.RetryIfFailed(await _addresses.AskAsync(set, cancellationToken, pool.Ref)) is { } retry)
                return retry;
        }
        return null;
    }

    private async Task<TimeSpan?> ReleaseAsync(ImmutableArray<AddressClaim> claims, CancellationToken cancellationToken)
    {
        var (present, allocations) = (claims.ToDictionary(s => s.Ref.Uid, StringComparer.Ordinal), AllocationsByUid());
        foreach (var (address, allocation) in allocations.SelectMany(h => h).ToList())
        {
            var claim = present.GetValueOrDefault(allocation.Owner.Uid);
            if ((claim is null ? "it was deleted, or no longer requests an address" : Evaluate(claim, allocations).ReleaseReason(address)) is not { } reason)
                continue;
            var release = new ClusterAddresses.Command.ReleaseIp(allocation.Owner, address, reason);
            if (term.RetryIfFailed(await _addresses.AskAsync(release, cancellationToken, claim?.Ref)) is { } retry)
                return retry;
        }
        return null;
    }

    /// <returns>
    /// The rejections by claim uid, and when to continue with the remaining claims. A null entry marks each claim that was processed completely.
    /// </returns>
    private async Task<(ILookup<string, string?> Refusals, TimeSpan? Retry)> AllocateClaimsAsync(
        ImmutableArray<AddressClaim> claims, CancellationToken cancellationToken)
    {
        var (allocations, refusals, sent) = (AllocationsByUid(), new List<(string Uid, string? Refusal)>(), 0);
        TimeSpan? retry = null;
        var requests = AddressRequests.Build(claims, claim => Evaluate(claim, allocations));
        foreach (var (index, (claim, allocate)) in requests.Index())
        {
            // This is the only writer of the stream, so commands that would be rejected or change nothing need not reach the store.
            var decision = s_addresses.Decide(_addresses.State, allocate, term.Time.GetUtcNow());
            if (decision is Decision.Rejected refused)
                refusals.Add((claim.Ref.Uid, refused.Reason.Message));
            if (decision is not Decision.Accepted { Events.IsEmpty: false })
                continue;
            if (++sent > MaxAllocationsPerPass)
                return (Refusals(index), TimeSpan.Zero);
            switch (await _addresses.AskAsync(allocate, cancellationToken, claim.Ref))
            {
                case AskResult.Replied { Reply: ClusterAddresses.Reply.IpAllocated { Address: null } }:
                    retry = TimeSpan.Zero;
                    break;
                case AskResult.Replied:
                    break;
                case AskResult.Rejected rejected:
                    refusals.Add((claim.Ref.Uid, rejected.Reason.Message));
                    break;
                case var other:
                    return (Refusals(index), term.ReportAndRequeue(other));
            }
        }
        return (Refusals(requests.Length), retry);

        // Don't update the status of an object with a pending request: that would remove an address that the object is about to keep.
        ILookup<string, string?> Refusals(int handled)
        {
            var pending = requests.Skip(handled).Select(r => r.Claim.Ref.Uid).ToHashSet(StringComparer.Ordinal);
            return claims.Select(c => (c.Ref.Uid, Refusal: (string?)null)).Concat(refusals).Where(r => !pending.Contains(r.Uid))
                .ToLookup(r => r.Uid, r => r.Refusal, StringComparer.Ordinal);
        }
    }

    private bool WouldChange(ClusterAddresses.Command command) =>
        s_addresses.Decide(_addresses.State, command, term.Time.GetUtcNow()) is not Decision.Accepted { Events.IsEmpty: true };

    private ILookup<string, (IpAddress Address, ClusterAddresses.VirtualIpAllocation Allocation)> AllocationsByUid() => _addresses.State.Allocations
        .SelectMany(h => h.Value.Select(allocation => (Address: h.Key, Allocation: allocation)))
        .ToLookup(h => h.Allocation.Owner.Uid, StringComparer.Ordinal);

    private ClaimVerdict Evaluate(AddressClaim claim, ILookup<string, (IpAddress Address, ClusterAddresses.VirtualIpAllocation Allocation)> allocations) =>
        new(claim, _addresses.State, allocations[claim.Ref.Uid].Select(h => h.Address));
}
