using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Kubernetes;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// Reads the cluster's k-vswitch settings from its ConfigMap. Without one, reads them from the VSwitchConfig objects, to which its controller copies its
/// flags.
/// </summary>
/// <param name="stateDir">Stores the last settings read, for startup while the API server is unreachable.</param>
/// <param name="report">Receives a message if the settings could not be read or stored.</param>
public sealed class VSwitchSettingsReader(IKubernetesApi api, string stateDir, Action<string> report)
{
    private const string Namespace = "kube-system";
    private const string Name = "k-vswitch";

    private readonly FileCachedValue<ImmutableArray<VSwitchSettings>> _cache = new(
        Path.Combine(stateDir, "k-vswitch.json"), VSwitchSettingsJson.Default.ImmutableArrayVSwitchSettings, "k-vswitch's settings", report);

    /// <returns>Empty if k-vswitch has no settings. Null if the API server is unreachable and no earlier start has stored any.</returns>
    public async Task<ImmutableArray<VSwitchSettings>?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            var found = await ReadConfigMapAsync(cancellationToken) is { Values.IsEmpty: false } map ? [map] : await ReadObjectsAsync(cancellationToken);
            // If the objects were deleted, use the cache: other nodes still use those settings, and a different overlay type would disconnect this node.
            return found.IsEmpty ? ReadCache() ?? found : found;
        }
        catch (KubernetesException e)
        {
            var cached = ReadCache();
            report($"k-vswitch's settings can't be read{(cached is null ? "" : ", so the cached settings are used")}: {e.Message}");
            return cached;
        }
    }

    /// <summary>Stores the settings for startup without the API server.</summary>
    public void SaveToCache(ImmutableArray<VSwitchSettings> settings) => _cache.Write(settings);

    private ImmutableArray<VSwitchSettings>? ReadCache() => _cache.TryRead(out var settings) ? settings : null;

    private async Task<VSwitchSettings?> ReadConfigMapAsync(CancellationToken cancellationToken)
    {
        try
        {
            var map = await api.GetAsync(ConfigMapObject.Resource, Namespace, Name, cancellationToken);
            return new VSwitchSettings($"ConfigMap {Namespace}/{Name}", IsPerNode: false, map.Data ?? ImmutableSortedDictionary<string, string>.Empty);
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
        {
            return null;
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.Forbidden)
        {
            // The agent's ClusterRole may be older than the agent.
            report($"the ConfigMap {Namespace}/{Name} may not be read, so the VSwitchConfig objects are used: {e.Message}");
            return null;
        }
    }

    private async Task<ImmutableArray<VSwitchSettings>> ReadObjectsAsync(CancellationToken cancellationToken)
    {
        try
        {
            var page = await api.ListAsync(VSwitchConfigObject.Resource, ObjectQuery.All, 0, null, null, cancellationToken);
            // k-vswitch's controller writes the same settings to all objects.
            return [.. page.Items.Select(ToSettings).DistinctBy(s => string.Join(' ', s.Values))];
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
        {
            return [];
        }
    }

    private static VSwitchSettings ToSettings(VSwitchConfigObject config) => new($"VSwitchConfig {config.Metadata.Name}", IsPerNode: true,
        ImmutableSortedDictionary<string, string>.Empty
            .Add("clusterCIDR", config.Spec?.ClusterCIDR ?? "")
            .Add("serviceCIDR", config.Spec?.ServiceCIDR ?? "")
            .Add("overlayType", config.Spec?.OverlayType ?? ""));
}
