using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;
using static Fabric.Cluster.LeaderTerm;
using ClaimStatuses = System.Collections.Immutable.ImmutableSortedDictionary<string, Fabric.VirtualIps.Agent.AddressClaimStatus>;

namespace Fabric.VirtualIps.Agent;

/// <summary>Allocates virtual IPs from AddressPools to the objects that claim them, assigns each address to a node, and updates the objects' status.</summary>
/// <remarks>Nothing here waits for Kubernetes: it uses the objects as last seen, and a separate loop writes their status.</remarks>
/// <param name="source">Null outside Kubernetes.</param>
/// <param name="survey">Null: addresses are allocated without asking the LAN.</param>
public sealed class AddressController(LeaderTerm term, IAddressObjects? source, bool ignoresExcludeLabel, LanSurvey? survey = null)
    : ISingletonController, IRangeOwner
{
    /// <summary>How long a restored object waits for its former status. Velero's write of it may fail if Fabric's comes first.</summary>
    private static readonly TimeSpan s_restoreGrace = TimeSpan.FromSeconds(5);

    private readonly ClusterEntity<ClusterAddresses.State> _addresses = term.Entities.Get(ClusterAddresses.Stream);
    private readonly QuarantineTimer<IpAddress, ClusterAddresses.AddressQuarantine> _quarantine = new(term.Time);
    private readonly QuarantineTimer<string, AddressOwner> _restores = new(term.Time);
    private readonly AddressAssigner _assigner = new(term, ignoresExcludeLabel);

    /// <summary>The last result for the claims, and its inputs. Most of the leader's rounds have other causes, and need not evaluate all claims.</summary>
    private (AddressObservation Objects, ClusterAddresses.State State, Dictionary<string, string> Refused, ClaimStatuses Statuses)? _settled;

    private AddressStatuses? _published;
    private LanFindings _lan = LanFindings.None;

    public ClusterEntity Entity => _addresses;

    public IEnumerable<UsedRange> Ranges => new VirtualIpRanges(term.Entities).Ranges;

    public Task WatchAsync(CancellationToken cancellationToken) => source is null
        ? NoThrow.Delay(Timeout.InfiniteTimeSpan, term.Time, cancellationToken)
        : TaskGroup.RunAsync(token =>
        [
            source.RunAsync(token), source.Changed.ForwardAsync(term.Changed, token),
            survey?.RunAsync(token) ?? NoThrow.Delay(Timeout.InfiniteTimeSpan, term.Time, token),
        ], cancellationToken);

    public async Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken)
    {
        var (statuses, retry) = source?.Snapshot() is { } objects ? await AllocateAsync(objects, cancellationToken) : default;
        retry = MinDelay(retry, await _assigner.AssignAsync(source?.Snapshot(), cancellationToken));
        if (statuses is null || _published is { } last && ReferenceEquals(last.Claims, statuses.Claims) && last.Pools.SequenceEqual(statuses.Pools)
            && ReferenceEquals(last.Assignments, _assigner.Assignments))
            return retry;
        source!.SetDesiredStatus(_published = statuses with { Assignments = _assigner.Assignments });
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
        UpdateFindings(verdicts);
        var refused = new Dictionary<string, string>(StringComparer.Ordinal);
        var prepareRetry = await source!.PrepareAsync(objects.Claims, refused, cancellationToken);
        var before = _addresses.State;
        if (FindSettled(objects, refused) is null && await ReleaseAsync(objects.Claims, cancellationToken) is { } releaseRetry)
            return (null, releaseRetry);
        var (expired, next) = _quarantine.Update(_addresses.State.Quarantined, term.Settings.Quarantine);
        if (!expired.IsEmpty
            && term.RetryIfFailed(await _addresses.AskAsync(new ClusterAddresses.Command.EndQuarantine(expired), cancellationToken)) is { } retryAfter)
            return (null, retryAfter);
        var (claims, retry) = FindSettled(objects, refused) is { } settled ? (settled, null) : await SettleAsync(objects, before, refused, cancellationToken);
        var pools = verdicts.ToImmutableSortedDictionary(v => v.Pool.Ref.Uid, v => v.ToReport(_addresses.State, _lan), StringComparer.Ordinal);
        return (new AddressStatuses(pools, claims), MinDelay(MinDelay(next, prepareRetry), retry));
    }

    private void UpdateFindings(ImmutableArray<PoolVerdict> verdicts)
    {
        var findings = survey?.Update([.. verdicts.Where(v => v.Fault is null).Select(v => v.Pool)], _addresses.State) ?? LanFindings.None;
        if (!ReferenceEquals(findings.Probed, _lan.Probed))
            _settled = null;
        _lan = findings;
    }

    private ClaimStatuses? FindSettled(AddressObservation objects, Dictionary<string, string> refused) =>
        _settled is { } last && ReferenceEquals(last.Objects, objects) && ReferenceEquals(last.State, _addresses.State) && last.Refused.SequenceEqual(refused)
            ? last.Statuses : null;

    /// <param name="before">The state before this pass released addresses.</param>
    /// <param name="refused">Why claims can't be served in spite of their addresses, by uid.</param>
    private async Task<(ClaimStatuses Statuses, TimeSpan? Retry)> SettleAsync(
        AddressObservation objects, ClusterAddresses.State before, Dictionary<string, string> refused, CancellationToken cancellationToken)
    {
        var (due, nextDue) = WithoutRestoring(objects.Claims);
        var (refusals, retry) = await AllocateClaimsAsync(due, cancellationToken);
        retry = MinDelay(retry, nextDue);
        var allocations = AllocationsByUid();
        var othersAreServed = objects.Claims.Any(claim => !claim.Families.IsEmpty && Evaluate(claim, allocations).HasOtherLoadBalancer);
        var statuses = objects.Claims.Where(s => refusals.Contains(s.Ref.Uid)).ToImmutableSortedDictionary(s => s.Ref.Uid, StatusOf, StringComparer.Ordinal);
        // If this pass has changed the state, the next one evaluates the claims once more.
        _settled = retry is null ? (objects, before, refused, statuses) : null;
        return (statuses, retry);

        AddressClaimStatus StatusOf(AddressClaim s) => Evaluate(s, allocations).DesiredStatus(
            [.. refusals[s.Ref.Uid].OfType<string>(), .. refused.TryGetValue(s.Ref.Uid, out var reason) ? [reason] : Array.Empty<string>()], othersAreServed);
    }

    /// <summary>Leaves out the restored objects that may yet get their former status. A new address for one could be the former address of the next.</summary>
    /// <returns>The other claims, and when the next of those objects has waited long enough.</returns>
    private (ImmutableArray<AddressClaim> Due, TimeSpan? Next) WithoutRestoring(ImmutableArray<AddressClaim> claims)
    {
        var restoring = claims.Where(claim => claim is { IsRestored: true, StatusAddresses.IsEmpty: true })
            .ToImmutableSortedDictionary(claim => claim.Ref.Uid, claim => claim.Owner, StringComparer.Ordinal);
        var (expired, next) = _restores.Update(restoring, s_restoreGrace);
        return (claims.RemoveAll(claim => restoring.ContainsKey(claim.Ref.Uid) && !expired.ContainsKey(claim.Ref.Uid)), next);
    }

    private async Task<TimeSpan?> SetPoolsAsync(ImmutableArray<PoolVerdict> verdicts, CancellationToken cancellationToken)
    {
        var present = verdicts.ToDictionary(v => v.Pool.Ref.Name, StringComparer.Ordinal);
        List<BatchedCommand> commands =
        [
            .. from name in _addresses.State.Pools.Keys
               let verdict = present.GetValueOrDefault(name)
               where verdict is not { Fault: null }
               select new BatchedCommand(new ClusterAddresses.Command.RemovePool(name, verdict?.Fault ?? "its object was deleted"), verdict?.Pool.Ref),
            .. from verdict in verdicts
               where verdict.Fault is null
               select new BatchedCommand(new ClusterAddresses.Command.SetPool(verdict.Pool.Ref.Name, verdict.Pool.Ranges), verdict.Pool.Ref),
        ];
        return (await term.AskAllAsync(ClusterAddresses.Stream, commands, cancellationToken)).Retry;
    }

    private async Task<TimeSpan?> ReleaseAsync(ImmutableArray<AddressClaim> claims, CancellationToken cancellationToken)
    {
        var (present, allocations) = (claims.ToDictionary(s => s.Ref.Uid, StringComparer.Ordinal), AllocationsByUid());
        var commands = new List<BatchedCommand>();
        foreach (var (address, allocation) in allocations.SelectMany(h => h))
        {
            var claim = present.GetValueOrDefault(allocation.Owner.Uid);
            if ((claim is null ? "it was deleted, or no longer requests an address" : Evaluate(claim, allocations).ReleaseReason(address)) is { } reason)
                commands.Add(new(new ClusterAddresses.Command.ReleaseIp(allocation.Owner, address, reason), claim?.Ref));
        }
        return (await term.AskAllAsync(ClusterAddresses.Stream, commands, cancellationToken)).Retry;
    }

    /// <returns>
    /// The rejections by claim uid, and when to continue with the remaining claims. A null entry marks each claim that was processed completely.
    /// </returns>
    private async Task<(ILookup<string, string?> Refusals, TimeSpan? Retry)> AllocateClaimsAsync(
        ImmutableArray<AddressClaim> claims, CancellationToken cancellationToken)
    {
        var allocations = AllocationsByUid();
        var requests = AddressRequests.Build(claims, claim => Evaluate(claim, allocations), _lan);
        var (results, retry) = await term.AskAllAsync(
            ClusterAddresses.Stream, [.. requests.Select(r => new BatchedCommand(r.Request, r.Claim.Ref))], cancellationToken);
        // An owner that has lost a shared address requests another one in the next pass.
        if (retry is null && results.Exists(result => result is AskResult.Replied { Reply: ClusterAddresses.Reply.IpAllocated { Address: null } }))
            retry = TimeSpan.Zero;
        var refusals = results.Select((result, i) => (requests[i].Claim.Ref.Uid, Refusal: (result as AskResult.Rejected)?.Reason.Message))
            .Where(r => r.Refusal is not null);
        var unprobed = results.Zip(requests, (result, entry) => (Address: ProbeOf(result), entry.Request)).Where(r => r.Address is not null).ToList();
        foreach (var waiting in unprobed.GroupBy(r => r.Address!.Value, r => r.Request))
            survey!.Request(waiting.Key, waiting.Count(request => request.Requested is null), _addresses.State);
        // Don't update the status of an object with a pending request: that would remove an address that the object is about to keep.
        var pending = requests.Skip(results.Count).Select(r => r.Claim.Ref.Uid).Concat(unprobed.Select(r => r.Request.Owner.Uid))
            .ToHashSet(StringComparer.Ordinal);
        return (claims.Select(c => (c.Ref.Uid, Refusal: (string?)null)).Concat(refusals).Where(r => !pending.Contains(r.Uid))
            .ToLookup(r => r.Uid, r => r.Refusal, StringComparer.Ordinal), retry);

        static IpAddress? ProbeOf(AskResult result) => ((result as AskResult.Replied)?.Reply as ClusterAddresses.Reply.ProbeNeeded)?.Address;
    }

    private ILookup<string, (IpAddress Address, ClusterAddresses.VirtualIpAllocation Allocation)> AllocationsByUid() => _addresses.State.Allocations
        .SelectMany(h => h.Value.Select(allocation => (Address: h.Key, Allocation: allocation)))
        .ToLookup(h => h.Allocation.Owner.Uid, StringComparer.Ordinal);

    private ClaimVerdict Evaluate(AddressClaim claim, ILookup<string, (IpAddress Address, ClusterAddresses.VirtualIpAllocation Allocation)> allocations) =>
        new(claim, _addresses.State, allocations[claim.Ref.Uid].Select(h => h.Address));
}
