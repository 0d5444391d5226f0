using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;
using static Fabric.Cluster.SingletonTerm;

namespace Fabric.VirtualIps.Agent;

/// <summary>Patches AddressPools and the objects that claim addresses until they have their desired status.</summary>
/// <remarks>
/// Each patch applies only to the version that was read. After a conflict, the watch delivers the newer version for re-evaluation. Used on one loop.
/// </remarks>
internal sealed class AddressObjectWriter(IKubernetesApi api, NodeName node, TimeProvider time, ILogger log)
{
    public const string Pending = "FabricAddressPending";

    /// <summary>Another load balancer may serve a Service without a load balancer class, and needs a moment to do so.</summary>
    private static readonly TimeSpan PendingGrace = TimeSpan.FromSeconds(5);

    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(30);

    // All by uid.
    private readonly Dictionary<string, Attempt> _attempts = new(StringComparer.Ordinal);
    private readonly Dictionary<string, Trouble> _troubles = new(StringComparer.Ordinal);
    private readonly Backoff _backoff = new(MaxRetryAfter);
    private string? _fault;

    /// <summary>The last write to an object, whether accepted or rejected.</summary>
    /// <param name="Version">The version that was patched. The API server drops fields that its schema lacks, so the version may be unchanged.</param>
    /// <param name="DeclinedAt">A clock timestamp; null: the write was accepted.</param>
    private sealed record Attempt(string Version, object Answer, long? DeclinedAt);

    /// <param name="Since">A clock timestamp.</param>
    private sealed record Trouble(string Text, long Since, bool IsSaid);

    /// <returns>The time until the next write is due; null if only a new desired status triggers one.</returns>
    public async Task<TimeSpan?> WriteAsync(
        IEnumerable<AddressPoolObject> pools, ImmutableArray<ClaimObject> claims, AddressAnswers answers, CancellationToken cancellationToken)
    {
        Forget(_attempts, [.. pools.Select(p => p.Metadata.Uid!), .. claims.Select(c => c.Claim.Ref.Uid)]);
        Forget(_troubles, [.. claims.Select(c => c.Claim.Ref.Uid)]);
        TimeSpan? next = null;
        string? fault = null;
        try
        {
            foreach (var pool in pools)
            {
                if (answers.Pools.GetValueOrDefault(pool.Metadata.Uid!) is { } answer && AddressStatus.Of(pool, answer, time.GetUtcNow()) is { } status)
                    await TryAsync(pool.Metadata.Uid!, pool.Metadata.ResourceVersion!, answer, status, patch => api.PatchAsync(
                        AddressPoolObject.Resource, null, pool.Metadata.Name!, patch, "status", cancellationToken));
            }
            foreach (var (claim, apiVersion, statusFor, patchAsync) in claims)
            {
                if (answers.Claims.GetValueOrDefault(claim.Ref.Uid) is not { } answer)
                    continue;
                if (statusFor(answer, answers) is { } status)
                    await TryAsync(claim.Ref.Uid, claim.Ref.ResourceVersion, status, status, patch => patchAsync(patch, cancellationToken));
                next = Sooner(next, await ReportPendingAsync(claim, apiVersion, answer.Trouble, cancellationToken));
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

        async Task TryAsync(string uid, string version, object answer, string content, Func<ApiPatch, Task> patch)
        {
            if (_attempts.GetValueOrDefault(uid) is { } before && before.Version == version && before.Answer.Equals(answer))
            {
                if (before.DeclinedAt is not { } at)
                    return;
                if (MaxRetryAfter - time.GetElapsedTime(at) is var left && left > TimeSpan.Zero)
                {
                    (next, fault) = (Sooner(next, left), fault ?? _fault);
                    return;
                }
            }
            try
            {
                await patch(StatusPatch.Patch(content));
                _attempts[uid] = new Attempt(version, answer, null);
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.Conflict or ApiFault.NotFound)
            {
                // The object has changed or was deleted, which the watch will report.
            }
            catch (KubernetesException e) when (!e.IsTransient)
            {
                // The error may affect only this object, so the others are still written.
                _attempts[uid] = new Attempt(version, answer, time.GetTimestamp());
                (next, fault) = (Sooner(next, MaxRetryAfter), fault ?? e.Message);
            }
        }
    }

    /// <summary>Writes an Event that explains why an object has no address, once it has been pending for a while.</summary>
    private async Task<TimeSpan?> ReportPendingAsync(AddressClaim claim, string apiVersion, string? text, CancellationToken cancellationToken)
    {
        var uid = claim.Ref.Uid;
        if (text is null)
        {
            _troubles.Remove(uid);
            return null;
        }
        if (_troubles.GetValueOrDefault(uid) is not { } trouble || trouble.Text != text)
            _troubles[uid] = trouble = new Trouble(text, time.GetTimestamp(), false);
        if (trouble.IsSaid)
            return null;
        if (PendingGrace - time.GetElapsedTime(trouble.Since) is var left && left > TimeSpan.Zero)
            return left;
        var about = new InvolvedObject(apiVersion, claim.Ref.Kind, claim.Ref.Name, claim.Ref.Namespace is "" ? null : claim.Ref.Namespace, uid);
        try
        {
            await FaultEvent.WriteAsync(api, node, about, Pending, text, time.GetUtcNow(), cancellationToken);
        }
        catch (KubernetesException e) when (!e.IsTransient)
        {
            // Its namespace is being deleted, or this agent may not write Events.
            log.LogWarning("the Event about the pending address of {Holder} could not be written: {Reason}", claim.Holder, e.Message);
        }
        _troubles[uid] = trouble with { IsSaid = true };
        return null;
    }

    private static void Forget<T>(Dictionary<string, T> what, HashSet<string> present)
    {
        foreach (var uid in what.Keys.Where(uid => !present.Contains(uid)).ToList())
            what.Remove(uid);
    }
}
