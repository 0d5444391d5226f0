using System.Text.Json;
using Fabric.CommandLine;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Reads the input from a cluster, through kubectl. It needs nothing of Fabric there, and only lists objects.</summary>
internal sealed class ClusterReader(Kubectl kubectl)
{
    private const string CiliumLabel = "k8s-app in (cilium,clustermesh-apiserver)";

    /// <summary>Selects the slices that no controller derives from a Service's selector.</summary>
    private const string OwnSlices = "endpointslice.kubernetes.io/managed-by!=endpointslice-controller.k8s.io";

    private static readonly string[] s_builtIn = ["networkpolicies.networking.k8s.io", "ingresses.networking.k8s.io", "services", "namespaces", "nodes"];

    private static readonly string[] s_optionalApis = [$"{SourceKinds.CiliumGroup}/v2", $"{SourceKinds.CiliumGroup}/v2alpha1",
        $"{SourceKinds.GatewayGroup}/v1", $"{SourceKinds.MultusGroup}/v1"];

    /// <exception cref="CommandException">kubectl has failed, for example because the user may not list one of the kinds.</exception>
    public async Task<CiliumInput> ReadAsync(CancellationToken cancellationToken)
    {
        var resources = new List<string>(s_builtIn);
        foreach (var api in s_optionalApis)
            resources.AddRange(await DiscoverAsync(api, cancellationToken));
        var objects = await ListAsync([string.Join(',', resources.Distinct())], cancellationToken);
        objects.AddRange(await ListAsync(["endpointslices.discovery.k8s.io", "-l", OwnSlices], cancellationToken));
        var workloads = await ListAsync(["daemonsets.apps,deployments.apps", "-l", CiliumLabel], cancellationToken);
        var maps = await ListAsync(["configmaps", $"--field-selector=metadata.name={ConfigFinder.ConfigMapName}"], cancellationToken);
        return new CiliumInput(objects, ConfigOf(maps, workloads), isCluster: true);
    }

    /// <summary>Anyone can create a ConfigMap of that name in their namespace, so it counts only beside Cilium's agents, or in kube-system.</summary>
    private static CiliumConfig ConfigOf(List<SourceObject> maps, List<SourceObject> workloads)
    {
        var agents = workloads.FindAll(workload => workload.Kind == "DaemonSet");
        var map = maps.Find(m => m.Namespace == "kube-system") ?? maps.Find(m => agents.Exists(agent => agent.Namespace == m.Namespace))
            ?? (maps is [var only] ? only : null);
        if (map is null)
            return CiliumConfig.Unknown;
        var settings = new Dictionary<string, string>(ConfigFinder.FromConfigMap(map).Settings);
        var variables = agents.Where(agent => agent.Namespace == map.Namespace).SelectMany(agent => agent.Spec.ItemsAt("template", "spec", "containers"))
            .SelectMany(container => container.ItemsAt("env")).ToLookup(variable => variable.TextAt("name"), variable => variable.TextAt("value") ?? "");
        settings[HelmValues.ApiHost] = variables["KUBERNETES_SERVICE_HOST"].FirstOrDefault("");
        settings[HelmValues.ApiPort] = variables["KUBERNETES_SERVICE_PORT"].FirstOrDefault("");
        settings[HelmValues.ClusterMesh] = $"{workloads.Exists(workload => workload.Kind == "Deployment" && workload.Namespace == map.Namespace)}";
        return new CiliumConfig(map, settings);
    }

    /// <summary>The resources of an API that the conversion reads. The operator generates a cluster's CiliumBGPNodeConfigs.</summary>
    private async Task<IEnumerable<string>> DiscoverAsync(string api, CancellationToken cancellationToken)
    {
        var apiGroup = api.Split('/')[0];
        return await kubectl.TryRunAsync(["get", "--raw", $"/apis/{api}"], cancellationToken) switch
        {
            (0, var json, _) =>
                from resource in JsonElement.Parse(json).ItemsAt("resources")
                let name = resource.TextAt("name") ?? "/"
                let kind = resource.TextAt("kind") ?? ""
                where !name.Contains('/', StringComparison.Ordinal) && SourceKinds.IsRead(apiGroup, kind) && kind != SourceKinds.BgpNodeConfig
                select $"{name}.{apiGroup}",
            (_, _, var error) when error.Contains("(NotFound)", StringComparison.Ordinal) => [],
            (_, _, var error) => throw new CommandException(ExitCode.Unreachable, error.Split('\n')),
        };
    }

    private async Task<List<SourceObject>> ListAsync(string[] arguments, CancellationToken cancellationToken)
    {
        var list = JsonElement.Parse(await kubectl.ReadAsync(["get", .. arguments, "--all-namespaces", "-o", "json"], cancellationToken));
        return [.. list.ItemsAt("items").Select(o => new SourceObject(o.TextAt("kind")!, o.TextAt("metadata", "namespace"), o.TextAt("metadata", "name")!, o))];
    }
}
