using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services;

/// <summary>The OpenFlow groups of a Service port. If the bridge serves external clients, the external traffic policy may need another group.</summary>
public static class FrontendGroups
{
    public static IEnumerable<GroupDescription> For(ServiceFrontend frontend, ServiceScope scope)
    {
        ArgumentNullException.ThrowIfNull(frontend);
        // A group depends only on its policy, so each policy's group is built as if it were the ClusterIP's.
        return IsExternal(frontend, scope)
            ? PoliciesOf(frontend, scope).SelectMany(
                policy => ServiceGroups.For(frontend with { InternalPolicy = policy, Addresses = frontend.Addresses[..1] }))
            : ServiceGroups.For(frontend);
    }

    public static IEnumerable<TrafficPolicy> PoliciesOf(ServiceFrontend frontend, ServiceScope scope) => IsExternal(frontend, scope)
        ? ((IEnumerable<TrafficPolicy>)[frontend.InternalPolicy, TrafficPolicy.Cluster, frontend.ExternalPolicy]).Distinct().Order()
        : ServiceGroups.PoliciesOf(frontend);

    /// <summary>Whether the frontend has a node port or an address besides its ClusterIP.</summary>
    public static bool IsExternal(ServiceFrontend frontend) => frontend.NodePort != 0 || frontend.Addresses.Length > 1;

    private static bool IsExternal(ServiceFrontend frontend, ServiceScope scope) => scope == ServiceScope.All && IsExternal(frontend);
}
