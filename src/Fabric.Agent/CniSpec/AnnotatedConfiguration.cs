using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>Completes a configuration with a pod's annotations. An annotation applies only where the configuration has no value.</summary>
/// <remarks>
/// The configuration, runtimeConfig and CNI_ARGS come from the runtime or an administrator. They are more trusted than annotations, which any user who may
/// create a pod can write. An overridden annotation is not validated.
/// </remarks>
internal static class AnnotatedConfiguration
{
    /// <summary>The completed configuration, or CNI error 7 (invalid configuration) that names the annotation.</summary>
    public static (CniConfiguration? Configuration, CniError? Error) Apply(
        CniConfiguration configuration, PodAnnotations annotations, PodRef pod, CorrelationId correlation)
    {
        if (annotations.IsUnread)
            return (configuration with { Annotations = AppliedAnnotations.Unread }, null);
        if (annotations.IsEmpty)
            return (configuration, null);
        var (mac, ips, network, applied) = (configuration.Mac, configuration.Ips, configuration.VirtualNetwork, AppliedAnnotations.None);
        if (annotations.Mac is { } macText && mac is null)
        {
            if (!MacRule.TryParse(macText, out var parsed))
                return Invalid(PodAnnotations.MacKey, macText, MacRule.Text);
            (mac, applied) = (parsed, applied | AppliedAnnotations.Mac);
        }
        if (annotations.Addresses is { } addressesText && ips.IsEmpty)
        {
            if (configuration.Ipam is { } ipam)
                return Invalid(PodAnnotations.AddressesKey, addressesText, $"absent: IPAM plugin {ipam.Type} assigns the addresses");
            ips = Addresses(addressesText);
            if (ips.IsEmpty)
                return Invalid(PodAnnotations.AddressesKey, addressesText, "an IP address, or one of each family with a comma between them");
            applied |= AppliedAnnotations.Addresses;
        }
        if (annotations.Network is { } networkText && !configuration.HasNetworkKey)
        {
            if (!NetworkName.TryParse(networkText, null, out var name))
                return Invalid(PodAnnotations.NetworkKey, networkText, "a virtual network's name, as fabric network list shows it");
            if (name.Value != VtepMesh.DefaultNetwork)
            {
                if (configuration.Ipam is { } ipam)
                {
                    return Invalid(PodAnnotations.NetworkKey, networkText,
                        $"absent: IPAM plugin {ipam.Type} assigns the addresses, so the pod can't join a virtual network");
                }
                (network, applied) = (name, applied | AppliedAnnotations.Network);
            }
        }
        return applied == AppliedAnnotations.None
            ? (configuration, null)
            : (configuration with
            {
                Mac = mac,
                Ips = ips,
                VirtualNetwork = network,
                Annotations = applied,
                Digest = ConfigurationDigest.WithAnnotations(configuration.Digest, applied, mac, ips, network),
            }, null);

        (CniConfiguration?, CniError?) Invalid(string key, string value, string rule) =>
            (null, CniErrors.InvalidConfiguration($"annotation {key} of pod {pod}", $"\"{value}\"", rule, correlation));
    }

    /// <returns>Empty if the text is invalid.</returns>
    private static ImmutableArray<IpAddress> Addresses(string text)
    {
        var addresses = ImmutableArray.CreateBuilder<IpAddress>(2);
        foreach (var item in text.Split(',', StringSplitOptions.TrimEntries))
        {
            if (!CniArgs.TryParseAddress(item, out var address) || addresses.Any(a => a.IsV6 == address.IsV6))
                return [];
            addresses.Add(address);
        }
        return addresses.DrainToImmutable();
    }
}
