using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cilium;

/// <summary>The addresses of the cluster's pods and nodes, as far as the input has them.</summary>
internal sealed class ClusterRanges
{
    private static readonly Cidr[] s_private = [.. new[] { "10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "fc00::/7" }.Select(text => Cidr.Parse(text))];

    public ClusterRanges(CiliumInput input)
    {
        var (config, nodes) = (input.Config, input[SourceKinds.Node]);
        var pods = config["ipam"] == "kubernetes" ? nodes.SelectMany(node => node.Spec.ItemsAt("podCIDRs")).Select(cidr => $"{cidr}")
            : [.. config.List("cluster-pool-ipv4-cidr"), .. config.IsOn("enable-ipv6") ? config.List("cluster-pool-ipv6-cidr") : []];
        var pools = input[SourceKinds.PodPool].SelectMany(pool => pool.Spec.ItemsAt("ipv4", "cidrs").Concat(pool.Spec.ItemsAt("ipv6", "cidrs")));
        var ofNodes = config.List("policy-cidr-match-mode").Contains("nodes") ? [] : UsedAddresses.OfNodes(input);
        var podRanges = Parse(pods.Concat(pools.Select(cidr => $"{cidr}")));
        IsKnown = nodes.Count > 0 && podRanges.Length > 0;
        Ranges = IsKnown ? [.. podRanges.Union(ofNodes.Select(address => new Cidr(address, address.Width))).Order()] : s_private;
    }

    public bool IsKnown { get; }

    /// <summary>If they are not known, the private ranges, in which they usually are.</summary>
    public IReadOnlyList<Cidr> Ranges { get; }

    private static Cidr[] Parse(IEnumerable<string> texts) => [.. texts.Select(text => Cidr.ParseOrNull(ExternalPeers.Normalize(text))).OfType<Cidr>()];
}
