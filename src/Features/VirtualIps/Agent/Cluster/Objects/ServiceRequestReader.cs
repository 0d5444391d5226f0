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

    private const string LoadBalancerType = "LoadBalancer", CloudFinalizer = "service.kubernetes.io/load-balancer-cleanup";

    /// <returns>Null if the Service neither requests an address nor has one in its status. The claim's pools are left empty.</returns>
    public static AddressClaim? Read(ServiceObject service)
    {
        var (meta, spec, ingress) = (service.Metadata, service.Spec, service.Status?.LoadBalancer?.Ingress ?? []);
        var wantsAddress = spec?.Type == LoadBalancerType
            && spec.LoadBalancerClass is null or "" or Class or CiliumServices.BgpClass or CiliumServices.Layer2Class;
        if (!wantsAddress && ingress.IsEmpty)
            return null;
        var addresses = ingress.Select(i => IpAddress.ParseOrNull(i.Ip)).ToList();
        var claim = new AddressClaim(
            new ObjectRef(ServiceObject.Resource.Kind, meta.Namespace!, meta.Name!, meta.Uid!, meta.ResourceVersion!),
            wantsAddress ? [.. (spec!.ClusterIPs ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>().Select(a => a.IsV6).Distinct()] : [],
            [.. addresses.OfType<IpAddress>()], [])
        {
            HasFabricClass = wantsAddress && spec!.LoadBalancerClass == Class,
            HasCloudFinalizer = meta.Finalizers?.Contains(CloudFinalizer) == true,
            IsRestored = AddressClaim.HasRestoreLabel(meta),
            HasStatusHostname = addresses.Contains(null),
            IsLocal = wantsAddress && spec!.ExternalTrafficPolicy == "Local",
            Ports = wantsAddress ? Ports(spec!) : [],
            SelectorKey = spec?.Selector is { Count: > 0 } selector ? $"{meta.Namespace}/{string.Join(',', selector.Select(l => $"{l.Key}={l.Value}"))}" : null,
            RequestedPool = ServiceAnnotations.First(meta.Annotations, ServiceAnnotations.Pools)?.Value,
        };
        return wantsAddress ? WithRequestedAddresses(claim, meta, spec!) : claim;
    }

    private static AddressClaim WithRequestedAddresses(AddressClaim claim, ObjectMeta meta, ServiceSpec spec)
    {
        var annotation = ServiceAnnotations.First(meta.Annotations, ServiceAnnotations.Addresses);
        var (field, text) = annotation is var (name, value) ? ($"the annotation {name}", value) : ("spec.loadBalancerIP", spec.LoadBalancerIP ?? "");
        // kube-vip has no sharing key: Services that request the same address share it. The unspecified address requests any one, by DHCP.
        var isKubeVip = annotation?.Name == ServiceAnnotations.KubeVipAddresses;
        if (isKubeVip && text.Split(',', StringSplitOptions.TrimEntries).All(part => IpAddress.ParseOrNull(part)?.Bits == 0))
            (isKubeVip, text) = (false, "");
        claim = WithSharing(claim, meta, isKubeVip ? ServiceAnnotations.KubeVipAddresses : null);
        // Cilium adds its annotation to spec.loadBalancerIP, while the others replace it.
        var isCilium = CiliumServices.Addresses.Contains(annotation?.Name ?? "");
        if (isCilium && spec.LoadBalancerIP is { Length: > 0 } inSpec)
            (field, text) = ($"{field} with spec.loadBalancerIP", $"{text},{inSpec}");
        var requested = new List<IpAddress>();
        foreach (var part in Split(text))
        {
            if (IpAddress.ParseOrNull(part) is not { } address || requested.Exists(other => other.IsV6 == address.IsV6 && other != address))
                return claim with { Fault = $"{field} must be an address, or one of each family, not '{Truncate(text)}'" };
            requested.Add(address);
        }
        var (usable, unusable) = (requested.FindAll(a => claim.Families.Contains(a.IsV6)), requested.FindAll(a => !claim.Families.Contains(a.IsV6)));
        if (unusable is [var first, ..] && (!isCilium || usable.Count == 0))
            return claim with { Fault = $"{field} asks for {first}, but the Service has no {first.Family} ClusterIP" };
        // Cilium assigns only the requested addresses, so a Service must not become reachable in another family.
        if (isCilium && usable.Count > 0)
            claim = claim with { Families = claim.Families.RemoveAll(isV6 => usable.Concat(claim.StatusAddresses).All(a => a.IsV6 != isV6)) };
        return claim with { RequestedAddresses = [.. usable.Distinct()] };
    }

    private static AddressClaim WithSharing(AddressClaim claim, ObjectMeta meta, string? defaultKey)
    {
        var annotation = ServiceAnnotations.First(meta.Annotations, ServiceAnnotations.SharingKeys);
        if ((annotation?.Value ?? defaultKey) is not { } key)
            return claim;
        var namespaces = Split(ServiceAnnotations.First(meta.Annotations, CiliumServices.SharingNamespaces)?.Value ?? "");
        var isLimited = CiliumServices.SharingKeys.Contains(annotation?.Name ?? "") && !namespaces.Contains("*");
        return claim with { Sharing = new AddressSharing(key, claim.Ports), SharingNamespaces = isLimited ? [meta.Namespace!, .. namespaces] : null };
    }

    private static string[] Split(string text) => text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    private static ImmutableArray<string> Ports(ServiceSpec spec) =>
    [
        .. (spec.Ports ?? []).Select(p => string.Create(CultureInfo.InvariantCulture, $"{p.Protocol ?? "TCP"}/{p.Port}")).Order(StringComparer.Ordinal),
    ];

    private static string Truncate(string text) => text.Length <= 80 ? text : $"{text[..79]}…";
}
