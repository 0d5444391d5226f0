using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Reads which addresses a Service asks for.</summary>
internal static class ServiceRequestReader
{
    /// <summary>The <c>loadBalancerClass</c> that means Fabric.</summary>
    public const string Class = "fabric.cni.dev/load-balancer";

    /// <summary>One address, or one of each family separated by a comma. It takes precedence over <c>spec.loadBalancerIP</c>.</summary>
    public const string Addresses = "fabric.cni.dev/addresses";

    /// <summary>Services with the same value may share an address if they have no port in common.</summary>
    public const string SharingKey = "fabric.cni.dev/sharing-key";

    private const string LoadBalancerType = "LoadBalancer";

    private const string KubeVipAddresses = "kube-vip.io/loadbalancerIPs";

    // Existing Helm charts set MetalLB's and kube-vip's annotations, so these are accepted too. Each list is in order of precedence.
    private static readonly string[] s_addresses = [Addresses, "metallb.io/loadBalancerIPs", "metallb.universe.tf/loadBalancerIPs", KubeVipAddresses];
    private static readonly string[] s_sharingKeys = [SharingKey, "metallb.io/allow-shared-ip", "metallb.universe.tf/allow-shared-ip"];
    private static readonly string[] s_pools = ["metallb.io/address-pool", "metallb.universe.tf/address-pool"];

    /// <returns>Null if the Service neither requests an address nor has one in its status. The claim's pools are left empty.</returns>
    public static AddressClaim? Read(ServiceObject service)
    {
        var (meta, spec, ingress) = (service.Metadata, service.Spec, service.Status?.LoadBalancer?.Ingress ?? []);
        var wantsAddress = spec?.Type == LoadBalancerType && spec.LoadBalancerClass is null or "" or Class;
        if (!wantsAddress && ingress.IsEmpty)
            return null;
        var addresses = ingress.Select(i => IpAddress.ParseOrNull(i.Ip)).ToList();
        var claim = new AddressClaim(
            new ObjectRef(ServiceObject.Resource.Kind, meta.Namespace!, meta.Name!, meta.Uid!, meta.ResourceVersion!),
            wantsAddress ? [.. (spec!.ClusterIPs ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>().Select(a => a.IsV6).Distinct()] : [],
            [.. addresses.OfType<IpAddress>()], [])
        {
            HasFabricClass = wantsAddress && spec!.LoadBalancerClass == Class,
            HasStatusHostname = addresses.Contains(null),
            IsLocal = wantsAddress && spec!.ExternalTrafficPolicy == "Local",
            Ports = wantsAddress ? Ports(spec!) : [],
            SelectorKey = spec?.Selector is { Count: > 0 } selector ? $"{meta.Namespace}/{string.Join(',', selector.Select(l => $"{l.Key}={l.Value}"))}" : null,
            RequestedPool = FirstAnnotation(meta, s_pools)?.Value,
        };
        return wantsAddress ? WithRequestedAddresses(claim, meta, spec!) : claim;
    }

    private static AddressClaim WithRequestedAddresses(AddressClaim claim, ObjectMeta meta, ServiceSpec spec)
    {
        var annotation = FirstAnnotation(meta, s_addresses);
        var (field, text) = annotation is var (name, value) ? ($"the annotation {name}", value) : ("spec.loadBalancerIP", spec.LoadBalancerIP ?? "");
        // kube-vip has no sharing key: Services that request the same address share it. The unspecified address requests any one, by DHCP.
        var isKubeVip = annotation?.Name == KubeVipAddresses;
        if (isKubeVip && text.Split(',', StringSplitOptions.TrimEntries).All(part => IpAddress.ParseOrNull(part)?.Bits == 0))
            (isKubeVip, text) = (false, "");
        if ((FirstAnnotation(meta, s_sharingKeys)?.Value ?? (isKubeVip ? KubeVipAddresses : null)) is { } key)
            claim = claim with { Sharing = new AddressSharing(key, claim.Ports) };
        var requested = ImmutableArray.CreateBuilder<IpAddress>();
        foreach (var part in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            if (IpAddress.ParseOrNull(part) is not { } address || requested.Any(w => w.IsV6 == address.IsV6))
                return claim with { Fault = $"{field} must be an address, or one of each family, not '{Truncate(text)}'" };
            if (!claim.Families.Contains(address.IsV6))
                return claim with { Fault = $"{field} asks for {address}, but the Service has no {address.Family} ClusterIP" };
            requested.Add(address);
        }
        return claim with { RequestedAddresses = requested.ToImmutable() };
    }

    private static (string Name, string Value)? FirstAnnotation(ObjectMeta meta, string[] annotations)
    {
        foreach (var name in annotations)
        {
            if (meta.Annotations?.GetValueOrDefault(name) is { Length: > 0 } value)
                return (name, value);
        }
        return null;
    }

    private static ImmutableArray<string> Ports(ServiceSpec spec) =>
    [
        .. (spec.Ports ?? []).Select(p => string.Create(CultureInfo.InvariantCulture, $"{p.Protocol ?? "TCP"}/{p.Port}")).Order(StringComparer.Ordinal),
    ];

    private static string Truncate(string text) => text.Length <= 80 ? text : $"{text[..79]}…";
}
