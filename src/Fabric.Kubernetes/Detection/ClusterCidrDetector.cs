using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Kubernetes;

/// <summary>The value that the cluster suggests for an option of the agent.</summary>
/// <param name="Source">Where it was found, for messages.</param>
public sealed record DetectedOption(string Value, string Source);

/// <summary>Finds a cluster's pod and Service CIDRs. The API has an object only for the latter, so most of it comes from command lines.</summary>
public sealed class ClusterCidrDetector(IKubernetesReader api)
{
    public const string Auto = "auto";

    private const string ClusterCidr = "cluster-cidr", ServiceCidr = "service-cidr", PodCidrSource = "pod-cidr-source";

    /// <summary>The options that take <see cref="Auto"/>.</summary>
    public static ImmutableArray<string> Options { get; } = [ClusterCidr, ServiceCidr, PodCidrSource];

    /// <summary>What to do about an option that could not be detected.</summary>
    public static string RemedyFor(string option) => option switch
    {
        ClusterCidr => "set it to kube-controller-manager's --cluster-cidr, or to an unused CIDR if that assigns no pod CIDRs",
        ServiceCidr => "set it to kube-apiserver's --service-cluster-ip-range",
        _ => "set it to kubernetes if the Nodes have spec.podCIDRs, and otherwise to fabric",
    };

    /// <returns>The options that the cluster has a value for, by name.</returns>
    /// <exception cref="KubernetesException">The API server does not answer.</exception>
    public async Task<ImmutableSortedDictionary<string, DetectedOption>> DetectAsync(CancellationToken cancellationToken)
    {
        var found = ImmutableSortedDictionary.CreateBuilder<string, DetectedOption>(StringComparer.Ordinal);
        if (await ServiceCidrsAsync(cancellationToken) is { Length: > 0 } ranges)
            found[ServiceCidr] = new DetectedOption(string.Join(',', ranges), "the ServiceCIDR objects");
        if (await ComponentAsync("kube-controller-manager", cancellationToken) is { } manager)
        {
            var allocates = manager.IsOn("allocate-node-cidrs");
            found[PodCidrSource] = new DetectedOption(allocates ? "kubernetes" : "fabric", manager.Source);
            if (manager[ClusterCidr] is { } pods)
                found[ClusterCidr] = new DetectedOption(pods, manager.Source);
            else if (!allocates)
                found[ClusterCidr] = new DetectedOption("10.244.0.0/16", $"the default, because {manager.Source} has none");
            if (!found.ContainsKey(ServiceCidr) && await ComponentAsync("kube-apiserver", cancellationToken) is { } server
                && server["service-cluster-ip-range"] is { } services)
                found[ServiceCidr] = new DetectedOption(services, server.Source);
            return found.ToImmutable();
        }
        var nodes = await ListAsync(NodeObject.Resource, new ObjectQuery(LabelSelector: "node-role.kubernetes.io/control-plane"), cancellationToken);
        if (nodes.Select(node => (Node: node, Flags: ComponentFlags.OfK3sServer(node))).FirstOrDefault(n => n.Flags is not null) is ({ } first, { } k3s))
        {
            // k3s takes its defaults from the family of the server's first address.
            var isV6 = first.AddressesOfNode() is [{ IsV6: true }, ..];
            found[PodCidrSource] = new DetectedOption("kubernetes", k3s.Source);
            found[ClusterCidr] = new DetectedOption(k3s[ClusterCidr] ?? (isV6 ? "fd00:42::/56" : "10.42.0.0/16"), k3s.Source);
            found.TryAdd(ServiceCidr, new DetectedOption(k3s[ServiceCidr] ?? (isV6 ? "fd00:43::/112" : "10.43.0.0/16"), k3s.Source));
        }
        return found.ToImmutable();
    }

    /// <summary>ServiceCIDR objects may overlap, and the agent's option may not.</summary>
    private async Task<Cidr[]> ServiceCidrsAsync(CancellationToken cancellationToken)
    {
        Cidr[] all =
        [
            .. (await ListAsync(ServiceCidrObject.Resource, ObjectQuery.All, cancellationToken)).SelectMany(o => o.Spec?.Cidrs ?? [])
                .Select(text => Cidr.TryParse(text, null, out var cidr) ? cidr : (Cidr?)null).OfType<Cidr>().Distinct(),
        ];
        return [.. all.Where(cidr => !all.Any(wider => wider != cidr && wider.Contains(cidr))).Order()];
    }

    /// <summary>kubeadm, kind and RKE2 label their static pods with <c>component</c>, Talos and kOps with <c>k8s-app</c>.</summary>
    private async Task<ComponentFlags?> ComponentAsync(string name, CancellationToken cancellationToken)
    {
        foreach (var label in (string[])["component", "k8s-app"])
        {
            if (await ListAsync(ControlPlanePod.Resource, new ObjectQuery("kube-system", $"{label}={name}"), cancellationToken) is [var pod, ..])
                return ComponentFlags.Of(pod);
        }
        return null;
    }

    /// <summary>Every agent asks at its start, so the API server's cache answers.</summary>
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
