using System.Collections.Immutable;

namespace Fabric.Kubernetes;

/// <summary>The value that the cluster suggests for an option of the agent.</summary>
/// <param name="Source">Where it was found, for messages.</param>
public sealed record DetectedOption(string Value, string Source);

/// <summary>Finds a cluster's pod and Service CIDRs. The API has an object only for the latter, so most of it comes from the components' settings.</summary>
public sealed class ClusterCidrDetector(IKubernetesReader api)
{
    public const string Auto = "auto";

    private const string ClusterCidr = "cluster-cidr", ServiceCidr = "service-cidr", PodCidrSource = "pod-cidr-source";

    private const int SampledNodes = 5;

    /// <summary>Proposes a value for an option, or null if the source has none. The first value wins.</summary>
    private delegate void AddCandidate(string option, string? value, string source);

    /// <summary>The options that take <see cref="Auto"/>.</summary>
    public static ImmutableArray<string> Options { get; } = [ClusterCidr, ServiceCidr, PodCidrSource];

    /// <summary>Describes the value to use for an option that could not be detected.</summary>
    public static string HintFor(string option) => option switch
    {
        ClusterCidr => "kube-controller-manager's --cluster-cidr, or to an unused CIDR if that assigns no pod CIDRs",
        ServiceCidr => "kube-apiserver's --service-cluster-ip-range",
        _ => "kubernetes if the Nodes have spec.podCIDRs, and otherwise to fabric",
    };

    /// <returns>The options that the cluster has a value for, by name.</returns>
    /// <exception cref="KubernetesException">The API server does not answer.</exception>
    public async Task<ImmutableSortedDictionary<string, DetectedOption>> DetectAsync(CancellationToken cancellationToken)
    {
        var found = new Dictionary<string, DetectedOption>();
        // The other ServiceCIDR objects are not part of the option: the agent follows them while it runs, and a wrong one must not prevent its start.
        if ((await ListAsync(ServiceCidrObject.Resource, ObjectQuery.All, cancellationToken)).FirstOrDefault(o => o.IsDefault)?.Spec?.Cidrs is [_, ..] ranges)
            found[ServiceCidr] = new DetectedOption(string.Join(',', ranges), "the ServiceCIDR kubernetes");
        // The flags of running components take precedence over stored configuration.
        foreach (var read in (Func<AddCandidate, CancellationToken, Task>[])[ReadPodsAsync, ReadK3sAsync, ReadKubeadmAsync, ReadKubeProxyAsync])
        {
            if (found.Count < Options.Length)
                await read((name, value, source) => _ = value is { Length: > 0 } && found.TryAdd(name, new DetectedOption(value, source)), cancellationToken);
        }
        return found.ToImmutableSortedDictionary(StringComparer.Ordinal);
    }

    private static void AddPodCidrs(AddCandidate add, string? cidrs, bool isAllocated, string source)
    {
        add(PodCidrSource, isAllocated ? "kubernetes" : "fabric", source);
        add(ClusterCidr, cidrs, source);
        if (!isAllocated)
            add(ClusterCidr, "10.244.0.0/16", $"the default, because {source} has none");
    }

    private async Task ReadPodsAsync(AddCandidate add, CancellationToken cancellationToken)
    {
        if (await FindComponentAsync("kube-controller-manager", cancellationToken) is not { } manager)
            return;
        AddPodCidrs(add, manager[ClusterCidr], manager.IsEnabled("allocate-node-cidrs"), manager.Source);
        if (await FindComponentAsync("kube-apiserver", cancellationToken) is { } server)
            add(ServiceCidr, server["service-cluster-ip-range"], server.Source);
    }

    private async Task ReadK3sAsync(AddCandidate add, CancellationToken cancellationToken)
    {
        var nodes = await ListAsync(NodeObject.Resource, new ObjectQuery(LabelSelector: "node-role.kubernetes.io/control-plane"), cancellationToken);
        if (nodes.Select(node => (Node: node, Flags: ComponentFlags.FromK3sServer(node))).FirstOrDefault(n => n.Flags is not null) is not ({ } first, { } k3s))
            return;
        // k3s takes its defaults from the family of the server's first address.
        var isV6 = first.IpAddresses() is [{ IsV6: true }, ..];
        AddPodCidrs(add, k3s[ClusterCidr] ?? (isV6 ? "fd00:42::/56" : "10.42.0.0/16"), isAllocated: true, k3s.Source);
        add(ServiceCidr, k3s[ServiceCidr] ?? (isV6 ? "fd00:43::/112" : "10.43.0.0/16"), k3s.Source);
    }

    /// <summary>Reads kubeadm's ConfigMap. Hosted control planes such as Kamaji's have it, but no pods in the cluster.</summary>
    private async Task ReadKubeadmAsync(AddCandidate add, CancellationToken cancellationToken)
    {
        if (await ComponentConfiguration.ReadAsync(api, "kubeadm-config", "ClusterConfiguration", cancellationToken) is not { } kubeadm)
            return;
        // kubeadm derives both flags from podSubnet, and extraArgs overrides them.
        var subnet = kubeadm.Text("networking", "podSubnet");
        var isAllocated = kubeadm.ExtraArgument("controllerManager", "allocate-node-cidrs") is { } flag ? flag is "true" or "True" or "1" : subnet is not null;
        AddPodCidrs(add, kubeadm.ExtraArgument("controllerManager", ClusterCidr) ?? subnet, isAllocated, kubeadm.Source);
        add(ServiceCidr, kubeadm.ExtraArgument("apiServer", "service-cluster-ip-range") ?? kubeadm.Text("networking", "serviceSubnet"), kubeadm.Source);
    }

    private async Task ReadKubeProxyAsync(AddCandidate add, CancellationToken cancellationToken)
    {
        var proxy = await ComponentConfiguration.ReadAsync(api, "kube-proxy", "config.conf", cancellationToken)
            ?? await ComponentConfiguration.ReadAsync(api, "kube-proxy-config", "config", cancellationToken);
        if (proxy?.Text("clusterCIDR") is not { } cidrs)
            return;
        add(ClusterCidr, cidrs, proxy.Source);
        // A Node without a pod CIDR proves nothing: it may be new.
        var nodes = await api.ListAsync(NodeObject.Resource, ObjectQuery.All, SampledNodes, null, null, cancellationToken);
        if (nodes.Items.FirstOrDefault(node => node.Spec?.PodCIDRs is [_, ..]) is { } allocated)
            add(PodCidrSource, "kubernetes", $"spec.podCIDRs of Node {allocated.Metadata.Name}");
    }

    /// <summary>Reads the flags of a static pod. kubeadm, kind and RKE2 label it with <c>component</c>, Talos and kOps with <c>k8s-app</c>.</summary>
    private async Task<ComponentFlags?> FindComponentAsync(string name, CancellationToken cancellationToken)
    {
        foreach (var label in (string[])["component", "k8s-app"])
        {
            if (await ListAsync(ControlPlanePod.Resource, new ObjectQuery("kube-system", $"{label}={name}"), cancellationToken) is [var pod, ..])
                return ComponentFlags.Of(pod);
        }
        return null;
    }

    /// <summary>Lists from the API server's cache, because every agent does this at startup.</summary>
    private async Task<ImmutableArray<T>> ListAsync<T>(ResourceKind<T> kind, ObjectQuery query, CancellationToken cancellationToken)
        where T : class, IApiObject
    {
        try
        {
            return (await api.ListAsync(kind, query, 0, null, "0", cancellationToken)).Items;
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound)
        {
            return [];
        }
    }
}
