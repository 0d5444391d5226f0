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
    private readonly Informer<EgressAddressObject, (EgressAddressObject Object, EgressClaim Claim)> _objects = new(
        api, EgressAddressObject.Resource, ObjectQuery.All, e => (e, EgressAddressReader.Read(e, term.Settings.ClusterCidrs)), term.Time, log)
    {
        IsOptional = true,
    };

    private readonly ClusterEntity<Egresses.State> _egresses = term.Entities.Get(Egresses.Stream);
    private readonly QuarantineTimer<EgressNumber, Egresses.NumberQuarantine> _quarantine = new(term.Time);

    public IEnumerable<ClaimObject> Objects => _objects.Objects.Values.Select(e => new ClaimObject(e.Claim, EgressAddressObject.Resource.ApiVersion,
        (status, all) => EgressStatus.BuildPatch(e.Object, status, all, term.Time.GetUtcNow()),
        (client, patch, token) => client.PatchAsync(EgressAddressObject.Resource, null, e.Claim.Ref.Name, patch, "status", token)));

    public ImmutableArray<AddressClaim>? Claims(IReadOnlyList<AddressPoolObject> pools) => !_objects.HasSynced ? null
        : [.. _objects.Objects.Values.Select(e => e.Claim with { Pools = [.. pools.Where(p => PoolMatches(p, e.Object)).Select(p => p.Metadata.Name!)] })];

    public Task RunAsync(ObjectWriter writer, ChangeSignal changed, CancellationToken cancellationToken) =>
        TaskGroup.RunAsync(token => [_objects.RunAsync(token), writer.ForwardChangesAsync(_objects, changed, token)], cancellationToken);

    /// <summary>Publishes the pod selectors before IPs are allocated or released, so that the pods of a deleted EgressAddress are not cut off.</summary>
    public async Task<TimeSpan?> PrepareAsync(ImmutableArray<AddressClaim> claims, Dictionary<string, string> refusals, CancellationToken cancellationToken)
    {
        var claimsByUid = claims.OfType<EgressClaim>().ToDictionary(o => o.Ref.Uid, StringComparer.Ordinal);
        if (await term.LoadAsync(_egresses, cancellationToken) is { } loadRetry)
            return loadRetry;
        List<BatchedCommand> removals =
        [
            .. _egresses.State.Objects.Values.Where(o => !claimsByUid.ContainsKey(o.Uid))
                .Select(deleted => new BatchedCommand(new Egresses.Command.Remove(deleted.Uid, "it was deleted"))),
        ];
        if ((await term.AskAllAsync(Egresses.Stream, removals, cancellationToken)).Retry is { } removalRetry)
            return removalRetry;
        var (expired, next) = _quarantine.Update(_egresses.State.Quarantined, term.Settings.Quarantine);
        if (!expired.IsEmpty && term.RetryIfFailed(await _egresses.AskAsync(new Egresses.Command.EndQuarantine(expired), cancellationToken)) is { } retryAfter)
            return retryAfter;
        var networks = term.Entities.Get(VirtualNetworks.Stream).State.Networks.Values;
        ImmutableArray<Vni> usedVnis = [.. term.Settings.Meshes.Select(m => m.Vni), .. networks.Select(n => n.Vni)];
        List<BatchedCommand> commands =
        [
            // An object whose spec can't be read keeps its previous pod selector.
            .. claimsByUid.Values.Where(claim => claim.Pods is not null).OrderBy(claim => claim.Ref.Name, StringComparer.Ordinal)
                .Select(claim => new BatchedCommand(new Egresses.Command.Set(claim.Ref.Name, claim.Ref.Uid, claim.Pods!, usedVnis), claim.Ref)),
        ];
        var (results, retry) = await term.AskAllAsync(Egresses.Stream, commands, cancellationToken);
        foreach (var (command, result) in commands.Zip(results))
        {
            if (result is AskResult.Rejected refused)
                refusals[command.Object!.Uid] = refused.Reason.Message;
        }
        return retry ?? next;
    }

    /// <summary>Whether a pool matches an EgressAddress. A pool that selects only Services does not.</summary>
    private static bool PoolMatches(AddressPoolObject pool, EgressAddressObject egress) =>
        pool.Spec?.EgressSelector is { } selector ? selector.Matches(egress.Metadata.Labels) : !pool.SelectsServices;
}
