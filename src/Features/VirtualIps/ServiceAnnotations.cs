using System.Collections.Immutable;

namespace Fabric.VirtualIps;

/// <summary>The annotations by which a Service chooses its LoadBalancer IP. Helm charts set those of other load balancers, so these work too.</summary>
/// <remarks>Each list is in order of precedence.</remarks>
public static class ServiceAnnotations
{
    public const string KubeVipAddresses = "kube-vip.io/loadbalancerIPs";

    /// <summary>One address, or one of each family separated by a comma.</summary>
    public static ImmutableArray<string> Addresses { get; } =
        ["fabric.cni.dev/addresses", "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs", KubeVipAddresses, .. CiliumServices.Addresses];

    /// <summary>Services with the same value may share an address if they have no port in common.</summary>
    public static ImmutableArray<string> SharingKeys { get; } =
        ["fabric.cni.dev/sharing-key", "metallb.io/allow-shared-ip", "metallb.universe.tf/allow-shared-ip", .. CiliumServices.SharingKeys];

    public static ImmutableArray<string> Pools { get; } = ["metallb.io/address-pool", "metallb.universe.tf/address-pool"];

    /// <summary>The first of the named annotations that has a value.</summary>
    public static (string Name, string Value)? First(IReadOnlyDictionary<string, string>? annotations, ImmutableArray<string> names)
    {
        foreach (var name in names)
        {
            if (annotations?.GetValueOrDefault(name) is { Length: > 0 } value)
                return (name, value);
        }
        return null;
    }
}
