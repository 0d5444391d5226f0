using System.Globalization;

namespace Fabric.Kubernetes;

/// <summary>Decides whether a watch may resume from a resource version, or its caller must list again.</summary>
/// <remarks>
/// After a restore of etcd, the API server accepts a watch from a version of the lost history, and skips all changes up to it. A lower current version
/// proves a restore. A higher one does not rule it out, because new writes may have passed the old version. But every restore is an outage, so a
/// version expires too if it can't be checked. Thread-safe.
/// </remarks>
internal sealed class WatchContinuity(IKubernetesReader api)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<string, string> _confirmedVersions = [];

    /// <summary>Lets the kind's next watch skip the check, because the server has just confirmed this version.</summary>
    public void Confirm(ResourceKind kind, string version)
    {
        lock (_gate)
            _confirmedVersions[kind.ToString()] = version;
    }

    /// <exception cref="KubernetesException">With <see cref="ApiFault.Expired"/>: list again.</exception>
    public async Task CheckAsync<T>(ResourceKind<T> kind, ObjectQuery query, string version, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        if (TakeConfirmed(kind) == version)
            return;
        string current;
        try
        {
            current = await api.ReadCurrentVersionAsync(kind, query, cancellationToken);
            TakeConfirmed(kind);
        }
        catch (KubernetesException e) when (e.IsTransient && e.Fault != ApiFault.TooManyRequests)
        {
            throw new KubernetesException($"WATCH {kind}", ApiFault.Expired, e.Reason, hadNoEffect: true, null, e);
        }
        if (ParseVersion(current) < ParseVersion(version))
        {
            throw new KubernetesException($"WATCH {kind}", ApiFault.Expired,
                $"the resource version went back from {version} to {current}, as after a restore of etcd", hadNoEffect: true);
        }
    }

    private static long? ParseVersion(string version) =>
        long.TryParse(version, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private string? TakeConfirmed(ResourceKind kind)
    {
        lock (_gate)
            return _confirmedVersions.Remove(kind.ToString(), out var version) ? version : null;
    }
}
