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
}
