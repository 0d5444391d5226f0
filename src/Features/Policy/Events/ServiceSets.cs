namespace Fabric.Policy;

/// <summary>The address sets by which earlier releases evaluated connections to Services before kube-proxy translated them. No rule names them.</summary>
public static class ServiceSets
{
    /// <summary>The LoadBalancer IPs and ports that had endpoints.</summary>
    public const string LoadBalancers = $"{EndpointsPrefix}0.0.0.0/0";

    private const string EndpointsPrefix = "endpoints of ";

    public static string DisplayName(string set) => set == LoadBalancers ? "LoadBalancer IPs" : set;

    public static bool IsServiceSet(string set) =>
        set is "services with endpoints outside" or "addresses of services" || set.StartsWith(EndpointsPrefix, StringComparison.Ordinal);
}
