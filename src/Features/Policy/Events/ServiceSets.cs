namespace Fabric.Policy;

/// <summary>The peer sets that describe the Services whose connections the host forwards to endpoints outside the pod network.</summary>
public static class ServiceSets
{
    /// <summary>The Services' own addresses and ports: <c>10.96.0.1/32 tcp/443</c>.</summary>
    public const string Outside = "services with endpoints outside";

    /// <summary>The CIDRs from which the cluster assigns ClusterIPs; empty if the API does not provide them.</summary>
    public const string Addresses = "addresses of services";

    private const string Endpoints = "endpoints of ";

    /// <summary>The set of one Service's endpoints outside the pod network: <c>172.18.0.2/32 tcp/6443</c>.</summary>
    /// <param name="service">A member of <see cref="Outside"/>.</param>
    public static string EndpointsOf(PolicyPeer service) => $"{Endpoints}{service}";

    /// <summary>Whether it is one of these sets.</summary>
    public static bool Contain(string set) => set is Outside or Addresses || ServiceOf(set) is not null;

    /// <summary>Parses a name from <see cref="EndpointsOf"/>; null for any other set.</summary>
    public static PolicyPeer? ServiceOf(string set) =>
        set.StartsWith(Endpoints, StringComparison.Ordinal) && PolicyPeer.TryParse(set.AsSpan(Endpoints.Length), null, out var service) ? service : null;
}
