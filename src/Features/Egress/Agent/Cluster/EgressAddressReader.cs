using System.Collections.Immutable;
using System.Globalization;
using Fabric.Cluster;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;
using Fabric.VirtualIps.Agent;

namespace Fabric.Egress.Agent;

/// <summary>An EgressAddress's request for IPs from the address pools.</summary>
/// <param name="Generation">Changes with the spec.</param>
/// <param name="Pods">The selected pods, as in <see cref="EgressEvent.EgressSet"/>; null if the selectors can't be read.</param>
internal sealed record EgressClaim(ObjectRef Ref, ImmutableArray<IpAddress> StatusAddresses, long Generation, string? Pods)
    : AddressClaim(Ref, [], StatusAddresses, []);

/// <summary>Reads EgressAddress objects. If a field can't be read, the fault names its path.</summary>
/// <remarks>The API server has checked what a schema can express, but an older schema may have let other values pass.</remarks>
internal static class EgressAddressReader
{
    /// <returns>The address request, without its pools. Unless the spec lists addresses, it requests one for each of the pods' IP families.</returns>
    public static EgressClaim Read(EgressAddressObject egress, ImmutableArray<ClusterCidr> clusterCidrs)
    {
        var (meta, spec) = (egress.Metadata, egress.Spec ?? new EgressAddressSpec());
        var (requested, pods, fault) = (ImmutableArray<IpAddress>.Empty, (string?)null, (string?)null);
        try
        {
            requested = ParseAddresses(spec.Addresses ?? []);
            pods = FormatPodSelector(spec);
        }
        catch (FormatException e)
        {
            fault = e.Message;
        }
        return new EgressClaim(new ObjectRef(EgressAddressObject.Resource.Kind, "", meta.Name!, meta.Uid!, meta.ResourceVersion!),
            [.. (egress.Status?.Addresses ?? []).Select(IpAddress.ParseOrNull).OfType<IpAddress>()], meta.Generation ?? 0, pods)
        {
            HasFabricClass = true,
            IsRestored = AddressClaim.HasRestoreLabel(meta),
            RequestedAddresses = requested,
            Fault = fault,
            Families = requested.IsEmpty ? [.. clusterCidrs.Select(c => c.Cidr.IsV6).Distinct().Order()] : [.. requested.Select(a => a.IsV6)],
        };
    }

    private static ImmutableArray<IpAddress> ParseAddresses(ImmutableArray<string> texts)
    {
        var addresses = ImmutableArray.CreateBuilder<IpAddress>();
        foreach (var (index, text) in texts.Index())
        {
            if (IpAddress.ParseOrNull(text) is not { } address)
                throw new FormatException(string.Create(CultureInfo.InvariantCulture, $"spec.addresses[{index}] must be an address, not '{text}'"));
            if (addresses.Any(a => a.IsV6 == address.IsV6))
                throw new FormatException($"spec.addresses must have at most one {address.Family} address, not {string.Join(" and ", texts)}");
            addresses.Add(address);
        }
        return addresses.ToImmutable();
    }

    /// <summary>Formats the selectors like a policy's pod set, because the nodes use the same parser.</summary>
    private static string FormatPodSelector(EgressAddressSpec spec)
    {
        var namespaces = SelectorText.Write(spec.NamespaceSelector
            ?? throw new FormatException("spec.namespaceSelector is missing: write {} for the pods of all namespaces"), "spec.namespaceSelector");
        var pods = SelectorText.Write(spec.PodSelector ?? new ObjectSelector(), "spec.podSelector");
        return $"pods{(pods.Length > 0 ? $" {pods}" : "")}{(namespaces.Length > 0 ? $" in namespaces {namespaces}" : "")}";
    }
}
