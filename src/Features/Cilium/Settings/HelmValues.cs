using System.Text.Json;
using Fabric.Kubernetes;

namespace Fabric.Cilium;

/// <summary>Translates the values of Cilium's chart to the keys that it would write into cilium-config, as far as the conversion reads them.</summary>
internal static class HelmValues
{
    /// <summary>The chart puts these into other objects than the ConfigMap.</summary>
    public const string ApiHost = "k8sServiceHost", ApiPort = "k8sServicePort", ClusterMesh = "clustermesh";

    public const string AutoCreatedPools = "auto-create-cilium-pod-ip-pools";

    /// <summary>Values that no other popular chart has at its top level.</summary>
    private static readonly string[] s_distinctive =
    [
        "kubeProxyReplacement", ApiHost, "routingMode", "tunnelProtocol", "autoDirectNodeRoutes", "ipv4NativeRoutingCIDR", "ipam", "hubble", "bpf",
        "bgpControlPlane", "l2announcements", "egressGateway", "rollOutCiliumPods", "policyEnforcementMode",
    ];

    /// <summary>Of two paths with the same key, the later one wins unless it is false.</summary>
    private static readonly (string Path, string Key)[] s_keys =
    [
        (ApiHost, ApiHost), (ApiPort, ApiPort), ("k8s.apiServerURLs", "k8s-api-server-urls"), ("cluster.name", "cluster-name"),
        ("ipv4.enabled", "enable-ipv4"), ("ipv6.enabled", "enable-ipv6"), ("ipam.mode", "ipam"), ("MTU", "mtu"),
        ("ipam.operator.clusterPoolIPv4PodCIDR", "cluster-pool-ipv4-cidr"), ("ipam.operator.clusterPoolIPv6PodCIDR", "cluster-pool-ipv6-cidr"),
        ("ipam.operator.clusterPoolIPv4PodCIDRList", "cluster-pool-ipv4-cidr"), ("ipam.operator.clusterPoolIPv6PodCIDRList", "cluster-pool-ipv6-cidr"),
        ("ipam.operator.clusterPoolIPv4MaskSize", "cluster-pool-ipv4-mask-size"), ("ipam.operator.clusterPoolIPv6MaskSize", "cluster-pool-ipv6-mask-size"),
        ("routingMode", "routing-mode"), ("tunnel", "tunnel"), ("tunnelProtocol", "tunnel-protocol"), ("tunnelPort", "tunnel-port"),
        ("autoDirectNodeRoutes", "auto-direct-node-routes"), ("directRoutingSkipUnreachable", "direct-routing-skip-unreachable"),
        ("ipv4NativeRoutingCIDR", "ipv4-native-routing-cidr"), ("ipv6NativeRoutingCIDR", "ipv6-native-routing-cidr"),
        ("enableIPv4Masquerade", "enable-ipv4-masquerade"), ("enableIPv6Masquerade", "enable-ipv6-masquerade"), ("ipMasqAgent.enabled", "enable-ip-masq-agent"),
        ("encryption.nodeEncryption", "encrypt-node"), ("encryption.strictMode.enabled", "enable-encryption-strict-mode"),
        ("encryption.strictMode.egress.enabled", "enable-encryption-strict-mode-egress"),
        ("encryption.strictMode.ingress.enabled", "enable-encryption-strict-mode-ingress"),
        ("kubeProxyReplacement", "kube-proxy-replacement"), ("nodePort.addresses", "nodeport-addresses"),
        ("loadBalancer.mode", "bpf-lb-mode"), ("loadBalancer.algorithm", "bpf-lb-algorithm"), ("loadBalancer.acceleration", "bpf-lb-acceleration"),
        ("loadBalancer.l7.backend", "loadbalancer-l7"), ("enableLBIPAM", "enable-lb-ipam"), ("defaultLBServiceIPAM", "default-lb-service-ipam"),
        ("nodeIPAM.enabled", "enable-node-ipam"), ("l2announcements.enabled", "enable-l2-announcements"),
        ("l2podAnnouncements.enabled", "enable-l2-pod-announcements"), ("bgpControlPlane.enabled", "enable-bgp-control-plane"),
        ("bgp.announce.loadbalancerIP", "bgp-announce-lb-ip"), ("egressGateway.enabled", "enable-egress-gateway"),
        ("gatewayAPI.enabled", "enable-gateway-api"), ("ingressController.enabled", "enable-ingress-controller"),
        ("clustermesh.useAPIServer", ClusterMesh), ("clustermesh.config.enabled", ClusterMesh),
        ("clustermesh.policyDefaultLocalCluster", "policy-default-local-cluster"),
        ("hostFirewall.enabled", "enable-host-firewall"), ("bandwidthManager.enabled", "enable-bandwidth-manager"), ("hubble.enabled", "enable-hubble"),
        ("authentication.mutual.spire.enabled", "mesh-auth-mutual-enabled"), ("vtep.enabled", "enable-vtep"),
        ("nat46x64Gateway.enabled", "enable-nat46x64-gateway"), ("daemon.enableSourceIPVerification", "enable-source-ip-verification"),
        ("cni.chainingMode", "cni-chaining-mode"), ("policyEnforcementMode", "enable-policy"), ("policyAuditMode", "policy-audit-mode"),
        ("policyCIDRMatchMode", "policy-cidr-match-mode"), ("k8sNetworkPolicy.enabled", "enable-k8s-networkpolicy"), ("labels", "labels"),
        ("nodeSelectorLabels", "enable-node-selector-labels"), ("enableNonDefaultDenyPolicies", "enable-non-default-deny-policies"),
        ("sctp.enabled", "enable-sctp"), ("bandwidthManager.bbr", "enable-bbr"), ("cni.exclusive", "cni-exclusive"),
    ];

    public static bool LookLikeCiliums(JsonElement values) => values.At("kind") is null && s_distinctive.Any(name => values.At(name) is not null);

    /// <param name="layers">Values files. As in Helm, later ones override earlier ones.</param>
    public static Dictionary<string, string> ToSettings(IReadOnlyList<JsonElement> layers)
    {
        var settings = new Dictionary<string, string> { ["enable-hubble"] = "true" };
        foreach (var paths in s_keys.GroupBy(entry => entry.Key, entry => entry.Path))
        {
            var values = paths.Select(Read).OfType<string>().ToList();
            if ((values.FindLast(value => value != "false") ?? values.LastOrDefault()) is { } text)
                settings[paths.Key] = text;
        }
        if (Read("encryption.enabled") is { } isEncrypted)
            settings[$"enable-{Read("encryption.type") ?? "ipsec"}"] = isEncrypted;
        if (Read("eni.enabled") == "true")
            settings["ipam"] = "eni";
        var pools = layers.SelectMany(values => values.FieldsAt("ipam", "operator", "autoCreateCiliumPodIPPools")).Reverse().DistinctBy(pool => pool.Name);
        settings[AutoCreatedPools] = string.Join(',', pools.Select(pool => $"{pool.Name}={string.Join(';', AttributesOf(pool.Value))}"));
        foreach (var extra in layers.SelectMany(values => values.FieldsAt("extraConfig")))
            settings[extra.Name] = TextOf(extra.Value);
        foreach (var argument in layers.Select(values => values.ItemsAt("extraArgs")).LastOrDefault(arguments => arguments.Count > 0) ?? [])
        {
            var parts = TextOf(argument).TrimStart('-').Split('=', 2);
            settings[parts[0]] = parts.ElementAtOrDefault(1) ?? "true";
        }
        return settings;

        string? Read(string path) =>
            layers.Select(values => values.At(path.Split('.'))).LastOrDefault(value => value is not null) is { } last ? TextOf(last) : null;
    }

    public static string TextOf(JsonElement value) => value.ValueKind switch
    {
        JsonValueKind.Array => string.Join(' ', value.EnumerateArray().Select(TextOf)),
        JsonValueKind.True or JsonValueKind.False => value.GetRawText(),
        _ => value.ToString(),
    };

    private static IEnumerable<string> AttributesOf(JsonElement pool) =>
        from family in (string[])["ipv4", "ipv6"]
        where pool.At(family) is not null
        select $"{family}-cidrs:{string.Join(',', pool.ItemsAt(family, "cidrs"))};{family}-mask-size:{pool.At(family, "maskSize")}";
}
