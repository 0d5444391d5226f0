using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Messages;
using Fabric.VirtualIps;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.Logging;

namespace Fabric.Egress.Agent;

/// <summary>Runs on the leader: requests IPs for the EgressAddress objects, and publishes their pod selectors in <see cref="Egresses"/>.</summary>
public sealed class EgressClaimSource(LeaderTerm term, IKubernetesApi api, ILogger log) : IAddressClaimSource
{
    private readonly Informer<EgressAddressObject, EgressAddressObject> _objects =
        new(api, EgressAddressObject.Resource, ObjectQuery.All, e => e, term.Time, log) { IsOptional = true };

    private readonly ClusterEntity<Egresses.State> _egresses = term.Entities.Get(Egresses.Stream);
    private readonly QuarantineTimer<EgressNumber, Egresses.NumberQuarantine> _quarantine = new(term.Time);

    public IEnumerable<ClaimObject> Objects => _objects.Objects.Values.Select(e => new ClaimObject(Read(e), EgressAddressObject.Resource.ApiVersion,
        (status, all) => EgressStatus.BuildPatch(e, status, all, term.Time.GetUtcNow()),
        (patch, token) => api.PatchAsync(EgressAddressObject.Resource, null, e.Metadata.Name!, patch, "status", token)));

    public ImmutableArray<AddressClaim>? Claims(IReadOnlyList<AddressPoolObject> pools) => !_objects.HasSynced ? null
        : [.. _objects.Objects.Values.Select(e => Read(e) with { Pools = [.. pools.Where(p => PoolMatches(p, e.Metadata)).Select(p => p.Metadata.Name!)] })];

    public Task RunAsync(ChangeSignal changed, CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [_objects.RunAsync(token), _objects.Changed.ForwardAsync(changed, token)], cancellationToken);

    /// <summary>Publishes the pod selectors before IPs are allocated or released, so that the pods of a deleted EgressAddress are not cut off.</summary>
    public async Task<TimeSpan?> PrepareAsync(ImmutableArray<AddressClaim> claims, Dictionary<string, string> refusals, CancellationToken cancellationToken)
    {
        var claimsByUid = claims.OfType<EgressClaim>().ToDictionary(o => o.Ref.Uid, StringComparer.Ordinal);
        if (await term.LoadAsync(_egresses, cancellationToken) is { } loadRetry)
            return loadRetry;
        foreach (var deleted in _egresses.State.Objects.Values.Where(o => !claimsByUid.ContainsKey(o.Uid)).ToList())
        {
            if (term.RetryIfFailed(await _egresses.AskAsync(new Egresses.Command.Remove(deleted.Uid, "it was deleted"), cancellationToken)) is { } retry)
                return retry;
        }
        var (expired, next) = _quarantine.Update(_egresses.State.Quarantined, term.Settings.Quarantine);
        if (!expired.IsEmpty && term.RetryIfFailed(await _egresses.AskAsync(new Egresses.Command.EndQuarantine(expired), cancellationToken)) is { } retryAfter)
            return retryAfter;
        var networks = term.Entities.Get(VirtualNetworks.Stream).State.Networks.Values;
        ImmutableArray<Vni> usedVnis = [.. term.Settings.Meshes.Select(m => m.Vni), .. networks.Select(n => n.Vni)];
        foreach (var claim in claimsByUid.Values.OrderBy(s => s.Ref.Name, StringComparer.Ordinal))
        {
            // An object whose spec can't be read keeps its previous pod selector.
            if (claim.Pods is not { } pods)
                continue;
            var set = new Egresses.Command.Set(claim.Ref.Name, claim.Ref.Uid, pods, usedVnis);
            var decision = Egresses.Stream.Entity.Decide(_egresses.State, set, term.Time.GetUtcNow());
            if (decision is Decision.Rejected refused)
                refusals[claim.Ref.Uid] = refused.Reason.Message;
            else if (decision is Decision.Accepted { Events.IsEmpty: false }
                && term.RetryIfFailed(await _egresses.AskAsync(set, cancellationToken, claim.Ref)) is { } retry)
                return retry;
        }
        return next;
    }

    private EgressClaim Read(EgressAddressObject egress) => EgressAddressReader.Read(egress, term.Settings.ClusterCidrs);

    /// <summary>Whether a pool matches an EgressAddress. A pool that selects only Services does not.</summary>
    private static bool PoolMatches(AddressPoolObject pool, ObjectMeta egress) =>
        pool.Spec?.EgressSelector is { } selector ? selector.Matches(egress.Labels) : !AddressPoolReader.SelectsServices(pool);
}
