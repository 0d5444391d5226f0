using Fabric.Messages;

namespace Fabric.Services;

/// <summary>The model of Services: where a connection leads, and as whom it arrives (docs/reference/service-behavior.md). Pure.</summary>
/// <remarks>The proxy chooses its endpoints with it, and every command that explains or predicts a connection follows it.</remarks>
public static class ServiceRouting
{
    /// <param name="internalPolicy">The Service's <c>internalTrafficPolicy</c>.</param>
    /// <param name="externalPolicy">Its <c>externalTrafficPolicy</c>.</param>
    public static ServiceRoute<T> Route<T>(
        TrafficPolicy internalPolicy, TrafficPolicy externalPolicy, ServiceConnection connection, IReadOnlyCollection<EndpointCandidate<T>> candidates)
    {
        var policy = PolicyOf(internalPolicy, externalPolicy, connection);
        var traits = candidates.Select(candidate => candidate.Traits);
        // A node knows another node's terminating endpoints only while the Service has no ready one.
        var isChosenFromAfar = policy == TrafficPolicy.Local && connection is { Client: ServiceClient.RemotePod, IsTranslatedAtClient: true };
        var required = isChosenFromAfar
            ? EndpointTraits.IsLocal | RequiredTraits(TrafficPolicy.Cluster, traits) & EndpointTraits.IsReady
            : RequiredTraits(policy, traits);
        return new ServiceRoute<T>(policy,
        [
            .. from candidate in candidates
               where candidate.Traits.HasFlag(required)
               let isLocal = candidate.Traits.HasFlag(EndpointTraits.IsLocal)
               select (candidate.Endpoint, SourceOf(externalPolicy, connection, isLocal, candidate.AcceptsRelays)),
        ]);
    }

    /// <summary>The first step of <see cref="Route"/>: the traffic policy that applies.</summary>
    /// <remarks>A node and its pods reach its other addresses as if they had gone out to a load balancer and come back.</remarks>
    public static TrafficPolicy PolicyOf(TrafficPolicy internalPolicy, TrafficPolicy externalPolicy, ServiceConnection connection) =>
        connection.Address == DialledAddress.ClusterIp ? internalPolicy
        : connection.IsFromElsewhere ? externalPolicy
        : TrafficPolicy.Cluster;

    /// <summary>The second step: the traits that an endpoint needs under a policy, given those of all endpoints.</summary>
    /// <remarks>
    /// As with kube-proxy, terminating endpoints count only if none is ready. Topology hints apply to the policy Cluster, if every ready endpoint has them
    /// and one is for the node or its zone.
    /// </remarks>
    public static EndpointTraits RequiredTraits(TrafficPolicy policy, IEnumerable<EndpointTraits> endpoints)
    {
        var place = policy == TrafficPolicy.Local ? EndpointTraits.IsLocal : EndpointTraits.None;
        var (any, every) = (EndpointTraits.None, (EndpointTraits)byte.MaxValue);
        foreach (var traits in endpoints)
        {
            if (traits.HasFlag(place | EndpointTraits.IsReady))
                (any, every) = (any | traits, every & traits);
        }
        var required = place | any & EndpointTraits.IsReady;
        if (policy == TrafficPolicy.Local)
            return required;
        if (every.HasFlag(EndpointTraits.HasNodeHints) && any.HasFlag(EndpointTraits.IsForNode))
            return required | EndpointTraits.IsForNode;
        return every.HasFlag(EndpointTraits.HasZoneHints) ? required | any & EndpointTraits.IsForZone : required;
    }

    /// <summary>The last step: the source address that one endpoint sees.</summary>
    /// <param name="isLocal">Whether the endpoint is on the entry node.</param>
    /// <param name="acceptsRelays">See <see cref="EndpointCandidate{T}"/>.</param>
    public static SeenSource SourceOf(TrafficPolicy externalPolicy, ServiceConnection connection, bool isLocal, bool acceptsRelays)
    {
        if (connection.Client == ServiceClient.EntryNode)
            return SeenSource.EntryHost;
        if (connection.LegacyScope is { } scope)
            return connection.Address == DialledAddress.ClusterIp ? SeenSource.Client : LegacySourceOf(externalPolicy, connection, isLocal, scope);
        var needsRelay = connection.Client == ServiceClient.External && !isLocal;
        return needsRelay && !acceptsRelays ? SeenSource.EntryGateway : SeenSource.Client;
    }

    /// <summary>For the journals of a release that masqueraded clients, and left more of them to kube-proxy.</summary>
    private static SeenSource LegacySourceOf(TrafficPolicy externalPolicy, ServiceConnection connection, bool isLocal, ServiceScope scope)
    {
        var isPodAtExternalAddress = connection is { Client: ServiceClient.LocalPod, Address: DialledAddress.ExternalAddress };
        var usesKubeProxy = scope == ServiceScope.Off || scope == ServiceScope.Pods && !isPodAtExternalAddress;
        var crossesNodes = connection.IsFromElsewhere && !isLocal;
        if (externalPolicy == TrafficPolicy.Cluster && (usesKubeProxy || crossesNodes))
            return SeenSource.EntryGateway;
        return connection.Client == ServiceClient.RemotePod ? SeenSource.ClientNode : SeenSource.Client;
    }
}
