using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Kubernetes;

namespace Fabric.Compatibility.Agent;

/// <summary>
/// Reads how k-vswitch is set up in this cluster: from its ConfigMap, and without one from the VSwitchConfig objects, into which its controller writes
/// what its flags say.
/// </summary>
/// <param name="stateDir">Keeps what was read last, for a start while the API does not answer.</param>
/// <param name="report">Receives a sentence about what could not be read or kept.</param>
public sealed class VSwitchSettingsReader(IKubernetesApi api, string stateDir, Action<string> report)
{
    private const string Namespace = "kube-system";
    private const string Name = "k-vswitch";

    private readonly RememberedValue<ImmutableArray<VSwitchSettings>> _last = new(
        Path.Combine(stateDir, "k-vswitch.json"), VSwitchSettingsJson.Default.ImmutableArrayVSwitchSettings, "k-vswitch's settings", report);

    /// <returns>Empty if k-vswitch has none. Null if the API does not answer, and did not at any earlier start either.</returns>
    public async Task<ImmutableArray<VSwitchSettings>?> ReadAsync(CancellationToken cancellationToken)
    {
        try
        {
            var found = await ConfigMapAsync(cancellationToken) is { Values.IsEmpty: false } map ? [map] : await ObjectsAsync(cancellationToken);
            // Other nodes still use them, and an overlay of another kind would cut this one off.
            return found.IsEmpty ? Last() ?? found : found;
        }
        catch (KubernetesException e)
        {
            var last = Last();
            report($"k-vswitch's settings can't be read{(last is null ? "" : ", those read last count")}: {e.Message}");
            return last;
        }
    }

    /// <summary>Keeps the settings for a start without the API.</summary>
    public void Remember(ImmutableArray<VSwitchSettings> settings) => _last.Write(settings);

    private ImmutableArray<VSwitchSettings>? Last() => _last.TryRead(out var settings) ? settings : null;

    private async Task<VSwitchSettings?> ConfigMapAsync(CancellationToken cancellationToken)
    {
        try
        {
            var map = await api.GetAsync(ConfigMapObject.Resource, Namespace, Name, cancellationToken);
            return new VSwitchSettings($"ConfigMap {Namespace}/{Name}", IsOfOneNode: false, map.Data ?? ImmutableSortedDictionary<string, string>.Empty);
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
        {
            return null;
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.Forbidden)
        {
            // The agent's ClusterRole may be older than the agent.
            report($"the ConfigMap {Namespace}/{Name} may not be read, the VSwitchConfig objects count: {e.Message}");
            return null;
        }
    }

    private async Task<ImmutableArray<VSwitchSettings>> ObjectsAsync(CancellationToken cancellationToken)
    {
        try
        {
            var page = await api.ListAsync(VSwitchConfigObject.Resource, ObjectQuery.All, 0, null, null, cancellationToken);
            // Its controller writes the same into all of them.
            return [.. page.Items.Select(Of).DistinctBy(s => string.Join(' ', s.Values))];
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
        {
            return [];
        }
    }

    private static VSwitchSettings Of(VSwitchConfigObject config) => new($"VSwitchConfig {config.Metadata.Name}", IsOfOneNode: true,
        ImmutableSortedDictionary<string, string>.Empty
            .Add("clusterCIDR", config.Spec?.ClusterCIDR ?? "")
            .Add("serviceCIDR", config.Spec?.ServiceCIDR ?? "")
            .Add("overlayType", config.Spec?.OverlayType ?? ""));
}
