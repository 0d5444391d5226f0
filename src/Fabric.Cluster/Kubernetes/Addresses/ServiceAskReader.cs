using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Reads which addresses a Service asks for.</summary>
internal static class ServiceAskReader
{
    /// <summary>The <c>loadBalancerClass</c> that means Fabric.</summary>
    public const string Class = "fabric.cni.dev/load-balancer";

    /// <summary>One address, or one of each family, with a comma between them. It counts before <c>spec.loadBalancerIP</c>.</summary>
    public const string Addresses = "fabric.cni.dev/addresses";

    /// <summary>Services with the same value may have the same address, if no port of theirs is the same.</summary>
    public const string SharingKey = "fabric.cni.dev/sharing-key";

    private const string Balanced = "LoadBalancer";

    /// <returns>Null if the Service neither asks for an address nor shows one. The pools are not known here.</returns>
    public static ClaimSighting? Read(ServiceObject service)
    {
        var (meta, spec, ingress) = (service.Metadata, service.Spec, service.Status?.LoadBalancer?.Ingress ?? []);
        var asks = spec?.Type == Balanced && spec.LoadBalancerClass is null or "" or Class;
        if (!asks && ingress.IsEmpty)
            return null;
        var addresses = ingress.Select(i => Parse(i.Ip)).ToList();
        var sighting = new ClaimSighting(
            new ObjectRef(ServiceObject.Resource.Kind, meta.Namespace!, meta.Name!, meta.Uid!, meta.ResourceVersion!),
            asks ? [.. (spec!.ClusterIPs ?? []).Select(Parse).OfType<IpAddress>().Select(a => a.IsV6).Distinct()] : [],
            [.. addresses.OfType<IpAddress>()], [])
        {
            IsFabrics = asks && spec!.LoadBalancerClass == Class,
            ShowsHost = addresses.Contains(null),
            IsLocal = asks && spec!.ExternalTrafficPolicy == "Local",
            Sharing = asks && meta.Annotations?.GetValueOrDefault(SharingKey) is { Length: > 0 } key ? new AddressSharing(key, Ports(spec!)) : null,
        };
        return asks ? Wish(sighting, meta, spec!) : sighting;
    }

    private static ClaimSighting Wish(ClaimSighting sighting, ObjectMeta meta, ServiceSpec spec)
    {
        var (field, text) = meta.Annotations?.GetValueOrDefault(Addresses) is { } annotation ? ($"the annotation {Addresses}", annotation)
            : ("spec.loadBalancerIP", spec.LoadBalancerIP ?? "");
        var wished = ImmutableArray.CreateBuilder<IpAddress>();
        foreach (var part in text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
        {
            if (Parse(part) is not { } address || wished.Any(w => w.IsV6 == address.IsV6))
                return sighting with { Fault = $"{field} must be an address, or one of each family, not '{Short(text)}'" };
            if (!sighting.Families.Contains(address.IsV6))
                return sighting with { Fault = $"{field} asks for {address}, but the Service has no {address.Family} ClusterIP" };
            wished.Add(address);
        }
        return sighting with { Wished = wished.ToImmutable() };
    }

    private static ImmutableArray<string> Ports(ServiceSpec spec) =>
    [
        .. (spec.Ports ?? []).Select(p => string.Create(CultureInfo.InvariantCulture, $"{p.Protocol ?? "TCP"}/{p.Port}")).Order(StringComparer.Ordinal),
    ];

    private static IpAddress? Parse(string? text) => IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address) ? address : null;

    private static string Short(string text) => text.Length <= 80 ? text : $"{text[..79]}…";
}
