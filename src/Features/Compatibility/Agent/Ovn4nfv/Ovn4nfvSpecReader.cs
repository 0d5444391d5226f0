using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>Converts the spec of an ovn4nfv object to a virtual network spec. If a field is invalid, the error names its path.</summary>
internal static class Ovn4nfvSpecReader
{
    private static readonly string[] s_types = ["ovn4nfv", "ovn4nfvk8s", "ovn"];

    /// <returns>The network's name and settings. The name is the object's, unless the spec sets one, as in ONAP's variant of ovn4nfv.</returns>
    public static (NetworkName Name, DesiredNetwork Desired) Read(Ovn4nfvObject stored)
    {
        var name = new NetworkName(stored.Metadata.Name!);
        try
        {
            var spec = stored.Spec ?? new Ovn4nfvSpec();
            if (spec.CniType is { } type && !s_types.Contains(type, StringComparer.Ordinal))
                throw new FormatException($"spec.cniType must be {s_types[0]}, not '{type}'");
            if (spec.Config is { } config)
                spec = Parse(config);
            if (spec.Name is { Length: > 0 } specName)
                name = NetworkName.TryParse(specName, CultureInfo.InvariantCulture, out var given)
                    ? given : throw new FormatException($"the network's name can't be '{specName}'");
            ImmutableArray<NetworkSubnet> subnets = spec.Subnet is not null
                ? [ReadSubnet("spec", new Ovn4nfvSubnet(spec.Subnet, spec.Gateway))]
                : [.. ReadFirstSubnet("spec.ipv4Subnets", spec.Ipv4Subnets), .. ReadFirstSubnet("spec.ipv6Subnets", spec.Ipv6Subnets)];
            // Reject an invalid provider interface here. Otherwise the network would be created, but work only within the cluster.
            _ = ProviderInterface.Read(spec);
            return (name, new DesiredNetwork(null, [.. subnets.OrderBy(s => s.Cidr)]));
        }
        catch (FormatException e)
        {
            return (name, new DesiredNetwork(null, [], e.Message));
        }
    }

    /// <summary>
    /// The prefix length of each node's address block. For IPv4 it is 26. A subnet smaller than /22 is split into 16 blocks instead, none smaller than /30.
    /// The original plugin shared one address pool among all nodes, so a small subnet must still serve many nodes.
    /// </summary>
    public static int BlockPrefixLength(Cidr subnet) => subnet.IsV6
        ? VirtualNetworks.DefaultBlockPrefixLength(subnet)
        : Math.Max(subnet.PrefixLength, Math.Clamp(subnet.PrefixLength + 4, 26, 30));

    private static Ovn4nfvSpec Parse(JsonElement config)
    {
        const string ExpectedFormat = "JSON like {\"name\": \"a\", \"subnet\": \"10.1.20.0/24\", \"gateway\": \"10.1.20.1/24\"}";
        try
        {
            return config.ValueKind == JsonValueKind.String
                && JsonSerializer.Deserialize(config.GetString()!, Ovn4nfvJson.Default.Ovn4nfvSpec) is { Subnet: not null } spec
                    ? spec
                    : throw new FormatException($"spec.config must be {ExpectedFormat}, not {config.GetRawText()}");
        }
        catch (JsonException e)
        {
            throw new FormatException($"spec.config must be {ExpectedFormat}: {e.Message}", e);
        }
    }

    private static IEnumerable<NetworkSubnet> ReadFirstSubnet(string path, ImmutableArray<Ovn4nfvSubnet>? subnets) =>
        subnets is [var first, ..] ? [ReadSubnet($"{path}[0]", first)] : [];

    private static NetworkSubnet ReadSubnet(string path, Ovn4nfvSubnet spec)
    {
        // Its host bits may be set, as in the plugin's own manifests.
        var cidr = AddressPrefix.TryParse(spec.Subnet, CultureInfo.InvariantCulture, out var parsed)
            ? parsed.Subnet
            : throw new FormatException($"{path}.subnet must be ADDRESS/PREFIX, like 172.16.33.0/24, not '{spec.Subnet}'");
        return new NetworkSubnet(cidr, ReadGateway(path, spec.Gateway, cidr), ReadExcluded(path, spec.ExcludeIps ?? ""), BlockPrefixLength(cidr));
    }

    private static IpAddress ReadGateway(string path, string? text, Cidr cidr)
    {
        if (string.IsNullOrEmpty(text))
            return cidr.Size > 1 ? cidr.At(1) : cidr.Network;
        // Accept a trailing slash: a demo of Nodus (ovn4nfv's later name) has "172.30.22.1/".
        return IpAddress.TryParse(text.TrimEnd('/'), CultureInfo.InvariantCulture, out var address) ? address
            : AddressPrefix.TryParse(text, CultureInfo.InvariantCulture, out var prefix) ? prefix.Address
            : throw new FormatException($"{path}.gateway must be an IP address, with or without a prefix length, not '{text}'");
    }

    private static ImmutableArray<Cidr> ReadExcluded(string path, string text) =>
    [
        .. text.Split([' ', ','], StringSplitOptions.RemoveEmptyEntries).SelectMany(item =>
        {
            var ends = item.Split("..");
            return ends.Length <= 2 && IpAddress.TryParse(ends[0], CultureInfo.InvariantCulture, out var first)
                && IpAddress.TryParse(ends[^1], CultureInfo.InvariantCulture, out var last) && first.IsV6 == last.IsV6 && first <= last
                    ? RangeToCidrs(first, last)
                    : throw new FormatException($"{path}.excludeIps must be addresses and ranges like 172.16.33.5..172.16.33.10, not '{item}'");
        }).Distinct().Order(),
    ];

    /// <summary>The smallest set of CIDRs that covers exactly the range from the first to the last address.</summary>
    private static IEnumerable<Cidr> RangeToCidrs(IpAddress first, IpAddress last)
    {
        while (true)
        {
            var block = new Cidr(first, first.Width);
            while (block.PrefixLength > 0 && new Cidr(first, block.PrefixLength - 1) is var wider && wider.Network == first && wider.Last <= last)
                block = wider;
            yield return block;
            if (block.Last == last)
                yield break;
            first = block.Last.Plus(1);
        }
    }
}
