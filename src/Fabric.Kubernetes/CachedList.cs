namespace Fabric.Kubernetes;

/// <summary>A consistent list from the API server's cache: it reads etcd's current version, and asks for a list that is at least as new.</summary>
internal sealed class CachedList<T>(IKubernetesReader api, ResourceKind<T> kind, ObjectQuery query, TimeProvider time)
    where T : class, IApiObject
{
    /// <summary>A kind with more objects than this is worth listing from the cache.</summary>
    private const int LargeListThreshold = 1000;

    /// <summary>Each attempt waits 3 s in the API server. With kubeadm's settings, etcd reports its version to an idle cache within 10 s.</summary>
    private const int MaxAttempts = 4;

    /// <summary>The resource version to wait for, kept across failed attempts. With a newer version each time, the cache might never catch up.</summary>
    private string? _version;

    /// <summary>Whether the kind exceeds the threshold. It is cached, because the check makes etcd count all keys of the kind.</summary>
    private bool _hasManyObjects;

    /// <returns>Null if an ordinary list is cheap, or the cache stays behind.</returns>
    /// <exception cref="KubernetesException">A request failed.</exception>
    public async Task<ObjectPage<T>?> TryReadAsync(CancellationToken cancellationToken)
    {
        if (!_hasManyObjects)
        {
            var unfiltered = new ObjectQuery(query.Namespace);
            var sample = await api.ListAsync(kind, unfiltered, limit: 1, continueFrom: null, resourceVersion: null, cancellationToken);
            if (sample.Continue is null && (query == unfiltered || sample.Items.IsEmpty))
                return sample;
            if (sample.Remaining is not >= LargeListThreshold)
                return null;
            (_hasManyObjects, _version) = (true, sample.ResourceVersion);
        }

        _version ??= await api.ReadCurrentVersionAsync(kind, query, cancellationToken);
        var page = await WaitForCacheAsync(cancellationToken);
        _version = null;
        return page;
    }

    private async Task<ObjectPage<T>?> WaitForCacheAsync(CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            try
            {
                return await api.ListAsync(kind, query, limit: 0, continueFrom: null, _version, cancellationToken);
            }
            catch (KubernetesException e) when (e is { Fault: ApiFault.Timeout, RetryAfter: { } delay, IsSuppressed: false })
            {
                await Task.Delay(delay, time, cancellationToken);
            }
        }

        return null;
    }
}
