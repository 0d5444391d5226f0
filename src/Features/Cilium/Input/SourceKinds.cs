namespace Fabric.Cilium;

/// <summary>The kinds that the conversion reads. Secrets are never among them.</summary>
internal static class SourceKinds
{
    public const string Policy = "CiliumNetworkPolicy", ClusterwidePolicy = "CiliumClusterwideNetworkPolicy", CidrGroup = "CiliumCIDRGroup";

    public const string LoadBalancerPool = "CiliumLoadBalancerIPPool", L2Policy = "CiliumL2AnnouncementPolicy";

    public const string BgpCluster = "CiliumBGPClusterConfig", BgpPeer = "CiliumBGPPeerConfig", BgpAdvertisement = "CiliumBGPAdvertisement",
        BgpOverride = "CiliumBGPNodeConfigOverride", BgpPeeringPolicy = "CiliumBGPPeeringPolicy";

    public const string EgressPolicy = "CiliumEgressGatewayPolicy", PodPool = "CiliumPodIPPool";

    public const string NetworkPolicy = "NetworkPolicy", Service = "Service", Namespace = "Namespace", Node = "Node";

    /// <summary>Of a cluster, only the slices of Services without a selector are read, such as default/kubernetes.</summary>
    public const string EndpointSlice = "EndpointSlice";

    public const string BgpNodeConfig = "CiliumBGPNodeConfig", Ingress = "Ingress", Gateway = "Gateway", GatewayClass = "GatewayClass";

    public const string CiliumGroup = "cilium.io", GatewayGroup = "gateway.networking.k8s.io";

    public const string NetworkAttachment = "NetworkAttachmentDefinition", MultusGroup = "k8s.cni.cncf.io";

    /// <summary>Cilium's own state.</summary>
    private static readonly string[] s_state = ["CiliumEndpoint", "CiliumEndpointSlice", "CiliumIdentity", "CiliumNode"];

    private static readonly string[] s_namespaced =
    [
        Policy, NetworkPolicy, Service, EndpointSlice, Ingress, Gateway, "CiliumEnvoyConfig", "CiliumLocalRedirectPolicy", "CiliumNodeConfig",
        "CiliumGatewayClassConfig", NetworkAttachment,
    ];

    /// <summary>Cilium's kinds that have a converter. Its others are only reported.</summary>
    public static IReadOnlyList<string> Converted { get; } =
    [
        Policy, ClusterwidePolicy, CidrGroup, LoadBalancerPool, L2Policy, BgpCluster, BgpPeer, BgpAdvertisement, BgpOverride, BgpPeeringPolicy, EgressPolicy,
        PodPool,
    ];

    public static bool IsCiliums(string kind) => kind.StartsWith("Cilium", StringComparison.Ordinal);

    public static bool IsNamespaced(string kind) => s_namespaced.Contains(kind);

    /// <remarks>Other projects have kinds of the same names, such as Calico's NetworkPolicy.</remarks>
    public static bool IsRead(string group, string kind) => (group, kind) switch
    {
        ("", Service or Namespace or Node) or ("networking.k8s.io", NetworkPolicy or Ingress) or ("discovery.k8s.io", EndpointSlice) => true,
        (GatewayGroup, Gateway or GatewayClass) or (MultusGroup, NetworkAttachment) => true,
        _ => group == CiliumGroup && IsCiliums(kind) && !s_state.Contains(kind),
    };
}
