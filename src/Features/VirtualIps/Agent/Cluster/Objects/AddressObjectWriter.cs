using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;
using static Fabric.Cluster.LeaderTerm;

namespace Fabric.VirtualIps.Agent;

/// <summary>Patches AddressPools and the objects that claim addresses until they have their desired status.</summary>
/// <remarks>
/// Each patch applies only to the version that was read. After a conflict, the watch delivers the newer version for re-evaluation. Not thread-safe.
/// </remarks>
internal sealed class AddressObjectWriter(IKubernetesApi api, NodeName node, TimeProvider time, ILogger log)
{
    public const string PendingEventReason = "FabricAddressPending";

    /// <summary>The delay before a pending address is reported. Another load balancer may still serve a Service without a load balancer class.</summary>
    private static readonly TimeSpan PendingGrace = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(30);

    // Both dictionaries are keyed by the Kubernetes object's uid.
    private readonly Dictionary<string, Attempt> _attempts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, PendingClaim> _pending = new(StringComparer.Ordinal);
    private readonly Backoff _backoff = new(MaxRetryAfter);
    private string? _fault;

    /// <summary>The last write to an object, whether accepted or rejected.</summary>
    /// <param name="Version">The version that was patched. The API server drops fields that its schema lacks, so the version may be unchanged.</param>
    /// <param name="RejectedAt">A clock timestamp; null: the write was accepted.</param>
    private sealed record Attempt(string Version, object Desired, long? RejectedAt);

    /// <param name="Since">A clock timestamp.</param>
    private sealed record PendingClaim(string Text, long Since, bool IsReported);

    /// <returns>The time until the next write is due; null if only a new desired status triggers one.</returns>
    public async Task<TimeSpan?> WriteAsync(
        IEnumerable<AddressPoolObject> pools, ImmutableArray<ClaimObject> claims, AddressStatuses statuses, CancellationToken cancellationToken)
    {
        Prune(_attempts, [.. pools.Select(p => p.Metadata.Uid!), .. claims.Select(c => c.Claim.Ref.Uid)]);
        Prune(_pending, [.. claims.Select(c => c.Claim.Ref.Uid)]);
        TimeSpan? next = null;
        string? fault = null;
        try
        {
            foreach (var pool in pools)
            {
                if (statuses.Pools.GetValueOrDefault(pool.Metadata.Uid!) is { } desired && AddressStatusPatch.Of(pool, desired, time.GetUtcNow()) is { } status)
                    await TryPatchAsync(pool.Metadata.Uid!, pool.Metadata.ResourceVersion!, desired, status, patch => api.PatchAsync(
                        AddressPoolObject.Resource, null, pool.Metadata.Name!, patch, "status", cancellationToken));
            }
            foreach (var (claim, apiVersion, statusFor, patchAsync) in claims)
            {
                if (statuses.Claims.GetValueOrDefault(claim.Ref.Uid) is not { } desired)
                    continue;
                if (statusFor(desired, statuses) is { } status)
                    await TryPatchAsync(claim.Ref.Uid, claim.Ref.ResourceVersion, status, status, patch => patchAsync(patch, cancellationToken));
                next = MinDelay(next, await ReportPendingAsync(claim, apiVersion, desired.PendingReason, cancellationToken));
            }
            _backoff.Reset();
        }
        catch (KubernetesException e) when (e.IsTransient)
        {
            // Writes to the other objects would only run into the same timeout.
            (fault, next) = (e.Message, e.RetryAfter ?? _backoff.Next());
        }
        if (fault is not null && fault != _fault)
            log.LogWarning("the status of address pools and Services can't be written: {Reason}", fault);
        _fault = fault;
        return next;

        async Task TryPatchAsync(string uid, string version, object desired, string content, Func<ApiPatch, Task> patch)
        {
            if (_attempts.GetValueOrDefault(uid) is { } before && before.Version == version && before.Desired.Equals(desired))
            {
                if (before.RejectedAt is not { } at)
                    return;
                if (MaxRetryAfter - time.GetElapsedTime(at) is var remaining && remaining > TimeSpan.Zero)
                {
                    (next, fault) = (MinDelay(next, remaining), fault ?? _fault);
                    return;
                }
            }
            try
            {
                await patch(StatusPatch.Patch(content));
                _attempts[uid] = new Attempt(version, desired, null);
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.Conflict or ApiFault.NotFound)
            {
                // The object has changed or was deleted, which the watch will report.
            }
            catch (KubernetesException e) when (!e.IsTransient)
            {
                // The error may affect only this object, so the others are still written.
                _attempts[uid] = new Attempt(version, desired, time.GetTimestamp());
                (next, fault) = (MinDelay(next, MaxRetryAfter), fault ?? e.Message);
            }
        }
    }

    /// <summary>Writes an Event that explains why an object has no address, once it has been pending for a while.</summary>
    private async Task<TimeSpan?> ReportPendingAsync(AddressClaim claim, string apiVersion, string? text, CancellationToken cancellationToken)
    {
        var uid = claim.Ref.Uid;
        if (text is null)
        {
            _pending.Remove(uid);
            return null;
        }
        if (_pending.GetValueOrDefault(uid) is not { } pending || pending.Text != text)
            _pending[uid] = pending = new PendingClaim(text, time.GetTimestamp(), false);
        if (pending.IsReported)
            return null;
        if (PendingGrace - time.GetElapsedTime(pending.Since) is var remaining && remaining > TimeSpan.Zero)
            return remaining;
        var involved = new InvolvedObject(apiVersion, claim.Ref.Kind, claim.Ref.Name, claim.Ref.Namespace is "" ? null : claim.Ref.Namespace, uid);
        try
        {
            await WarningEvents.WriteAsync(api, node, involved, PendingEventReason, text, time.GetUtcNow(), cancellationToken);
        }
        catch (KubernetesException e) when (!e.IsTransient)
        {
            // Its namespace is being deleted, or this agent may not write Events.
            log.LogWarning("the Event about the pending address of {Owner} could not be written: {Reason}", claim.Owner, e.Message);
        }
        _pending[uid] = pending with { IsReported = true };
        return null;
    }

    private static void Prune<T>(Dictionary<string, T> byUid, HashSet<string> present)
    {
        foreach (var uid in byUid.Keys.Where(uid => !present.Contains(uid)).ToList())
            byUid.Remove(uid);
    }
}
