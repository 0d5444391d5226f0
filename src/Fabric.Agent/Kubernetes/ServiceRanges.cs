using System.Collections.Immutable;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Agent.Kubernetes;

/// <summary>Reads the ranges that <c>--service-cidr</c> must cover.</summary>
public static class ServiceRanges
{
    /// <summary>The default ServiceCIDR or, if the API does not provide it, the ClusterIP of the <c>kubernetes</c> Service.</summary>
    /// <remarks>Agents follow the other ServiceCIDR objects by themselves.</remarks>
    /// <exception cref="KubernetesException">The API server does not answer.</exception>
    public static async Task<ImmutableArray<Cidr>> ReadAsync(IKubernetesReader api, CancellationToken cancellationToken)
    {
        try
        {
            var ranges = await api.ListAsync(ServiceCidrObject.Resource, ObjectQuery.All, 0, null, null, cancellationToken);
            if (ranges.Items.FirstOrDefault(range => range.IsDefault) is { } configured)
                return configured.Ranges();
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Forbidden)
        {
            // An API server older than 1.33.
        }
        try
        {
            var service = await api.GetAsync(ServiceObject.Resource, "default", "kubernetes", cancellationToken);
            return Cidrs((service.Spec?.ClusterIPs ?? []).Select(ip => ip.Contains(':', StringComparison.Ordinal) ? $"{ip}/128" : $"{ip}/32"));
        }
        catch (KubernetesException e) when (e.Fault is ApiFault.NotFound or ApiFault.Forbidden)
        {
            return [];
        }
    }

    private static ImmutableArray<Cidr> Cidrs(IEnumerable<string> texts) =>
        [.. texts.Select(Cidr.ParseOrNull).OfType<Cidr>()];
}
