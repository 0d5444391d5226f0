using Fabric.Messages;

namespace Fabric.Services;

/// <summary>When a Service's pods see a node instead of the client (docs/reference/service-behavior.md, "Source addresses").</summary>
public static class ServiceMasquerade
{
    /// <summary>Whether kube-proxy handles a connection to a node port or an external address.</summary>
    public static bool UsesKubeProxy(ServiceScope scope, bool isNodePort, bool isFromPod) =>
        scope == ServiceScope.Off || scope != ServiceScope.All && (isNodePort || !isFromPod);

    /// <summary>Whether such a connection is masqueraded. kube-proxy masquerades more clients than Fabric's proxy does.</summary>
    /// <param name="isExternal">Whether the client is neither the entry node nor one of its pods.</param>
    /// <param name="isRemote">Whether the endpoint is not on the entry node.</param>
    public static bool Applies(TrafficPolicy externalPolicy, bool usesKubeProxy, bool isExternal, bool isRemote) =>
        externalPolicy == TrafficPolicy.Cluster && (usesKubeProxy || isExternal && isRemote);
}
