using System.Collections.Immutable;
using System.Text.Json;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Reads the annotations in which flannel publishes a node's VXLAN devices: one for each IP family.</summary>
internal static class FlannelNode
{
    public const string Plugin = "flannel";

    private const string Prefix = "flannel.alpha.coreos.com/";

    private static readonly (bool IsV6, string Address, string Data)[] s_devices =
        [(false, "public-ip", "backend-data"), (true, "public-ipv6", "backend-v6-data")];

    /// <returns>Null if flannel has never run on the node.</returns>
    /// <exception cref="FormatException">The annotations describe an overlay that Fabric can't join.</exception>
    public static TunnelEvent.TunnelOpened? TunnelTo(NodeObject node, ImmutableArray<Cidr> clusterCidrs)
    {
        var annotations = node.Metadata.Annotations ?? ImmutableSortedDictionary<string, string>.Empty;
        if (annotations.GetValueOrDefault($"{Prefix}backend-type") is not { } backend)
            return null;
        if (backend != "vxlan")
            throw new FormatException($"its flannel backend is {backend}, and Fabric can join only vxlan");
        if (NodeName.Validate(node.Metadata.Name ?? "") is { } nameError)
            throw new FormatException(nameError);
        Cidr[] blocks = [.. (node.Spec?.PodCIDRs ?? []).Select(text => ParsePodCidr(text, clusterCidrs))];
        var devices = s_devices.Where(d => blocks.Any(b => b.IsV6 == d.IsV6) && annotations.GetValueOrDefault(Prefix + d.Data) is not (null or "null"))
            .Select(d => (Address: AddressOf(d.Address, d.IsV6, annotations), Link: ParseBackendData(d.Data, annotations[Prefix + d.Data]))).ToList();
        if (devices.Count == 0)
            throw new FormatException($"it has no spec.podCIDRs with a matching {Prefix}backend-data");
        return new TunnelEvent.TunnelOpened(new NodeName(node.Metadata.Name!), Plugin, [.. devices.Select(d => d.Address)],
            [.. blocks.Where(b => devices.Exists(d => d.Address.IsV6 == b.IsV6))], Key: devices[0].Link.Vni, VtepMacs: [.. devices.Select(d => d.Link.Mac)]);
    }

    private static Cidr ParsePodCidr(string text, ImmutableArray<Cidr> clusterCidrs) =>
        Cidr.TryParse(text, null, out var block) && clusterCidrs.Any(c => c.Contains(block))
        ? block
        : throw new FormatException($"its pod CIDR {text} is not in --cluster-cidr {string.Join(',', clusterCidrs)}");

    private static IpAddress AddressOf(string key, bool isV6, ImmutableSortedDictionary<string, string> annotations) =>
        IpAddress.TryParse(annotations.GetValueOrDefault(Prefix + key), null, out var address) && address.IsV6 == isV6
            ? address
            : throw new FormatException($"its annotation {Prefix}{key} is not an {(isV6 ? "IPv6" : "IPv4")} address");

    private static (uint Vni, MacAddress Mac) ParseBackendData(string key, string json)
    {
        try
        {
            using var data = JsonDocument.Parse(json);
            // Early releases of flannel don't publish the VNI.
            var vni = data.RootElement.TryGetProperty("VNI", out var number) ? number.GetUInt32() : 1;
            return (vni is > 0 and <= Vni.Max ? vni : throw new FormatException(), MacAddress.Parse(data.RootElement.GetProperty("VtepMAC").GetString()));
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new FormatException($"its annotation {Prefix}{key} has no valid VNI and VtepMAC", e);
        }
    }
}
