using Fabric.Messages;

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

    /// <summary>Whether a state has any of them, and so was written by such a release.</summary>
    public static bool AreIn(PolicyState state) => state.Sets.Keys.Any(IsServiceSet);

    /// <summary>The connections that kube-proxy could make of one to a Service; none if the state has no set for that Service.</summary>
    internal static IEnumerable<ConnectionTuple> EndpointsOf(PolicyState state, ConnectionTuple connection) =>
        state.Sets.GetValueOrDefault(NameOf(connection), [])
            .Select(endpoint => connection with { Target = endpoint.Block.Network, Port = endpoint.Port!.Value.First });

    /// <summary>The set with the endpoints of a connection's Service: <c>endpoints of 10.96.0.1/32 tcp/443</c>.</summary>
    internal static string NameOf(ConnectionTuple connection) =>
        $"{EndpointsPrefix}{new Cidr(connection.Target, connection.Target.Width)} {connection.Service}";
}
