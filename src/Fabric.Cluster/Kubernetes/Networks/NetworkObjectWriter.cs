using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Updates the finalizers and status of Network objects that differ from their <see cref="NetworkResult"/>.</summary>
/// <remarks>
/// Each write is conditional on the resourceVersion that was read. After a conflict the object is read and compared again, which also detects a successful
/// write whose response was lost. Used on one event loop.
/// </remarks>
internal sealed class NetworkObjectWriter(IKubernetesApi api, TimeProvider time, ILogger log)
{
    /// <summary>The minimum interval between writes that only update the node count, which changes with each node's first and last pod.</summary>
    private static readonly TimeSpan MinorWriteInterval = TimeSpan.FromSeconds(10);

    private static readonly TimeSpan MinRetryAfter = TimeSpan.FromSeconds(1);

    private static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(30);

    private const int MaxAttempts = 3;

    // By uid.
    private readonly Dictionary<string, CachedWrite> _written = new(StringComparer.Ordinal);
    private readonly Dictionary<string, RejectedWrite> _rejected = new(StringComparer.Ordinal);
    private readonly Backoff _backoff = new(MinRetryAfter, MaxRetryAfter);
    private WriteError? _lastError;

    /// <summary>The object that a write returned, cached until the watch delivers it.</summary>
    /// <param name="InformerVersion">The informer's resourceVersion at the time of the write.</param>
    /// <param name="At">A monotonic timestamp.</param>
    private sealed record CachedWrite(string? InformerVersion, NetworkObject Object, NetworkResult Result, Type Change, long At);

    private sealed record WriteError(string? Network, string Reason);

    /// <summary>A write that the API server refused, for reasons that concern this object alone.</summary>
    private sealed record RejectedWrite(string? Version, NetworkResult Result, WriteError Error, long At);

    /// <summary>Whether the last pass ended early, because the API server did not answer.</summary>
    public bool IsApiUnavailable { get; private set; }

    /// <returns>The requeue delay; null if no write is pending.</returns>
    public async Task<TimeSpan?> WriteAsync(IEnumerable<NetworkObject> objects,
        ImmutableSortedDictionary<string, NetworkResult> results, CancellationToken cancellationToken)
    {
        foreach (var uid in _written.Keys.Concat(_rejected.Keys).Except(objects.Select(o => o.Metadata.Uid!), StringComparer.Ordinal).ToList())
        {
            _written.Remove(uid);
            _rejected.Remove(uid);
        }
        IsApiUnavailable = false;
        TimeSpan? next = null;
        WriteError? error = null;
        foreach (var stored in objects)
        {
            if (!results.TryGetValue(stored.Metadata.Uid!, out var result))
                continue;
            if (_rejected.GetValueOrDefault(stored.Metadata.Uid!) is { } before && RemainingBackoff(before, stored, result) is { } delay)
            {
                (error, next) = (error ?? before.Error, MinDelay(next, delay));
                continue;
            }
            try
            {
                next = MinDelay(next, await WriteAsync(stored, result, cancellationToken));
            }
            catch (KubernetesException e) when (e.IsTransient)
            {
                // Writes to the other objects would only run into the same timeout.
                (error, next, IsApiUnavailable) = (ErrorOf(stored, e), e.RetryAfter ?? _backoff.Next(), true);
                break;
            }
            catch (KubernetesException e)
            {
                error ??= ErrorOf(stored, e);
                _rejected[stored.Metadata.Uid!] = new RejectedWrite(
                    stored.Metadata.ResourceVersion, result, ErrorOf(stored, e), time.GetTimestamp());
                next = MinDelay(next, MaxRetryAfter);
            }
        }
        if (!IsApiUnavailable)
            _backoff.Reset();
        if (error is not null && error != _lastError)
            log.LogWarning("the status of network {Network} can't be written: {Reason}", error.Network, error.Reason);
        _lastError = error;
        return next;
    }

    private static WriteError ErrorOf(NetworkObject stored, KubernetesException e) => new(stored.Metadata.Name, e.Message);

    /// <summary>The remaining backoff of a rejected write; null if it may be retried now.</summary>
    private TimeSpan? RemainingBackoff(RejectedWrite before, NetworkObject stored, NetworkResult result) =>
        before.Version == stored.Metadata.ResourceVersion && before.Result == result
        && MaxRetryAfter - time.GetElapsedTime(before.At) is var left && left > TimeSpan.Zero
            ? left
            : null;

    private async Task<TimeSpan?> WriteAsync(NetworkObject cached, NetworkResult result, CancellationToken cancellationToken)
    {
        var uid = cached.Metadata.Uid!;
        var written = _written.GetValueOrDefault(uid);
        var stored = written is not null && written.InformerVersion == cached.Metadata.ResourceVersion ? written.Object : cached;
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            if (NetworkObjectChange.Of(stored, result, time.GetUtcNow()) is not { } change || IsRepeatedWrite(written, stored, result, change))
                return null;
            if (change is NetworkObjectChange.Status { IsMinor: true } && written is not null
                && MinorWriteInterval - time.GetElapsedTime(written.At) is var left && left > TimeSpan.Zero)
                return left;
            try
            {
                stored = await WriteAsync(stored, change, cancellationToken);
                _written[uid] = written = new CachedWrite(cached.Metadata.ResourceVersion, stored, result, change.GetType(), time.GetTimestamp());
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.Conflict)
            {
                if (await ReadLatestAsync(stored, cancellationToken) is not { } newest)
                    return null;
                stored = newest;
            }
            catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
            {
                // The object has been deleted meanwhile; the watch will say so.
                return null;
            }
        }
        return MinRetryAfter;
    }

    /// <summary>Whether this write was already made. The API server drops fields that its schema lacks, so repeating it would achieve nothing.</summary>
    private static bool IsRepeatedWrite(CachedWrite? written, NetworkObject stored, NetworkResult result, NetworkObjectChange change) =>
        written is not null && written.Object.Metadata.ResourceVersion == stored.Metadata.ResourceVersion
        && written.Result == result && written.Change == change.GetType();

    private Task<NetworkObject> WriteAsync(NetworkObject stored, NetworkObjectChange change, CancellationToken cancellationToken) =>
        change switch
        {
            NetworkObjectChange.Finalizers finalizers =>
                api.PatchAsync(NetworkObject.Resource, null, stored.Metadata.Name!, finalizers.Patch, null, cancellationToken),
            NetworkObjectChange.Status status => api.ReplaceAsync(NetworkObject.Resource, status.Object, "status", cancellationToken),
            _ => throw new System.Diagnostics.UnreachableException(change.ToString()),
        };

    /// <returns>Null if the object was deleted, even if it was recreated under the same name.</returns>
    private async Task<NetworkObject?> ReadLatestAsync(NetworkObject stored, CancellationToken cancellationToken)
    {
        try
        {
            var newest = await api.GetAsync(NetworkObject.Resource, null, stored.Metadata.Name!, cancellationToken);
            return newest.Metadata.Uid == stored.Metadata.Uid ? newest : null;
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
        {
            return null;
        }
    }

    private static TimeSpan? MinDelay(TimeSpan? a, TimeSpan? b) => a is null || b < a ? b ?? a : a;
}
