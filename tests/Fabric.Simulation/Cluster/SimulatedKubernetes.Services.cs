using System.Collections.Immutable;
using System.Globalization;
using Fabric.KubernetesApi;

namespace Fabric.Simulation;

/// <summary>Services that ask for addresses of a pool which has one too few for all of them.</summary>
internal sealed partial class SimulatedKubernetes
{
    private const int MostServices = 5;

    private ApiKind Services => _state.Find("", "v1", "services")!;

    public void PutPool() => _state.LoadText($$$"""
        {"apiVersion": "fabric.cni.dev/v1alpha1", "kind": "AddressPool", "metadata": {"name": "public"},
         "spec": {"addresses": ["192.0.2.1-192.0.2.{{{MostServices - 1}}}"]}}
        """);

    /// <summary>Each Service that can have an address asks for one.</summary>
    public void PutServices()
    {
        for (var i = 1; i < MostServices; i++)
            Put(string.Create(CultureInfo.InvariantCulture, $"web-{i}"), "LoadBalancer");
    }

    /// <summary>A Service comes, changes its type, or goes.</summary>
    public void ChangeService(SeededRandom random)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"web-{random.Below(MostServices)}");
        if (random.Chance(0.3) && ShownByService().ContainsKey(name))
            _state.Delete(Services, "default", name, DeleteOptions.None);
        else
            Put(name, random.Chance(0.8) ? "LoadBalancer" : "ClusterIP");
    }

    private void Put(string name, string type) => _state.LoadText($$$"""
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": "{{{name}}}"},
         "spec": {"type": "{{{type}}}", "clusterIPs": ["10.96.0.7"], "ports": [{"port": 80}]}}
        """);

    /// <summary>Why the Services do not yet have what they ask for, or null.</summary>
    public string? WhyNotServed()
    {
        var (shown, asking) = (ShownByService(), _state.List(Services, new ListOptions()).Items.Count(s => s["spec"]!["type"]!.ToString() == "LoadBalancer"));
        var given = shown.Values.Where(a => a.Length > 0).ToList();
        return given.Count == Math.Min(asking, MostServices - 1) && given.Distinct().Count() == given.Count
            ? null
            : $"{asking} Services ask for addresses and show {string.Join(", ", shown.Select(s => $"{s.Key}: {s.Value}"))}";
    }

    public ImmutableSortedDictionary<string, string> ShownByService() => _state.List(Services, new ListOptions()).Items.ToImmutableSortedDictionary(
        s => s["metadata"]!["name"]!.ToString(),
        s => string.Join(',', (s["status"]?["loadBalancer"]?["ingress"]?.AsArray() ?? []).Select(i => i!["ip"])), StringComparer.Ordinal);
}
