using Fabric.Messages;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services;

/// <summary>The OpenFlow groups of a Service port. A node port, and the external traffic policy, may need further ones.</summary>
public static class FrontendGroups
{
    public static IEnumerable<GroupDescription> For(ServiceFrontend frontend, ServiceScope scope)
    {
        ArgumentNullException.ThrowIfNull(frontend);
        // A group depends only on its policy, so each policy's group is built as if it were the ClusterIP's.
        return PoliciesOf(frontend, scope)
            .SelectMany(policy => ServiceGroups.For(frontend with { InternalPolicy = policy, Addresses = frontend.Addresses[..1] }));
    }

    public static IEnumerable<TrafficPolicy> PoliciesOf(ServiceFrontend frontend, ServiceScope scope)
    {
        ArgumentNullException.ThrowIfNull(frontend);
        TrafficPolicy[] external = !IsExternal(frontend) ? []
            : scope == ServiceScope.All ? [TrafficPolicy.Cluster, frontend.ExternalPolicy]
            : [TrafficPolicy.Cluster];
        return external.Append(frontend.InternalPolicy).Distinct().Order();
    }

    /// <summary>Whether the frontend has a node port or an address besides its ClusterIP.</summary>
    public static bool IsExternal(ServiceFrontend frontend) => frontend.NodePort != 0 || frontend.Addresses.Length > 1;
}
