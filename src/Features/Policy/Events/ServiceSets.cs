namespace Fabric.Policy;

/// <summary>Names the policy address sets for Services whose connections the bridge can't check against policies after kube-proxy's DNAT.</summary>
public static class ServiceSets
{
    /// <summary>The ClusterIPs and ports with endpoints outside the pod network: <c>10.96.0.1/32 tcp/443</c>.</summary>
    public const string NonPodServices = "services with endpoints outside";

    /// <summary>The CIDRs from which the cluster assigns ClusterIPs; empty if the API does not provide them.</summary>
    public const string ServiceCidrs = "addresses of services";

    /// <summary>The LoadBalancer IPs and ports that have endpoints.</summary>
    /// <remarks>
    /// The name has the form of an endpoint set, so that a leader of an earlier release serves it as an empty set. That leader would refuse the whole
    /// subscription for a name that it can't parse.
    /// </remarks>
    public const string LoadBalancers = $"{EndpointsPrefix}0.0.0.0/0";

    private const string EndpointsPrefix = "endpoints of ";

    /// <summary>The set of one Service's endpoints: <c>172.18.0.2/32 tcp/6443</c>.</summary>
    /// <param name="service">A member of <see cref="NonPodServices"/> or <see cref="LoadBalancers"/>.</param>
    public static string EndpointsOf(PolicyPeer service) => $"{EndpointsPrefix}{service}";

    /// <summary>A set's display name.</summary>
    public static string DisplayName(string set) => set == LoadBalancers ? "LoadBalancer IPs" : set;

    /// <summary>Whether it is one of these sets.</summary>
    public static bool IsServiceSet(string set) => set is NonPodServices or ServiceCidrs || ServiceOf(set) is not null;

    /// <summary>Parses a name from <see cref="EndpointsOf"/>; null for any other set.</summary>
    public static PolicyPeer? ServiceOf(string set) =>
        set.StartsWith(EndpointsPrefix, StringComparison.Ordinal) && PolicyPeer.TryParse(set.AsSpan(EndpointsPrefix.Length), null, out var service)
            ? service
            : null;
}
