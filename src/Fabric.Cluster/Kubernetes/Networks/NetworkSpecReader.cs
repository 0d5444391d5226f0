using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Cluster.Kubernetes;

/// <summary>Parses a Network object's spec. An error names the path of the invalid field.</summary>
/// <remarks>The API server has checked what a schema can express, but an older schema may have let other values pass.</remarks>
internal static class NetworkSpecReader
{
    public static DesiredNetwork Read(NetworkSpec? spec)
    {
        try
        {
            return new DesiredNetwork(
                spec?.Vni is { } vni ? Parse<Vni>("spec.vni", Text(vni), $"a number from {Vni.Min} to {Vni.Max}") : null,
                [.. (spec?.Subnets ?? []).Select((s, i) => ParseSubnet($"spec.subnets[{Text(i)}]", s)).OrderBy(s => s.Cidr)])
            {
                Routing = spec?.Routed == true ? NetworkRouting.Routed : NetworkRouting.Isolated,
            };
        }
        catch (FormatException e)
        {
            return new DesiredNetwork(null, [], e.Message);
        }
    }

    public static NetworkAccess ReadAccess(NetworkSpec? spec)
    {
        var access = NetworkAccess.Unset with { StaticAddresses = spec?.AllowStaticAddresses };
        if (spec?.NamespaceSelector is not { } selector)
            return access;
        try
        {
            return access with { Selector = SelectorText.ReadLabels(SelectorText.Write(selector, access.SelectorField)) };
        }
        catch (FormatException e)
        {
            return access with { Fault = e.Message };
        }
    }

    private static NetworkSubnet ParseSubnet(string path, NetworkSpecSubnet? spec)
    {
        var cidr = Parse<Cidr>($"{path}.cidr", spec?.Cidr ?? "", "ADDRESS/PREFIX with the host bits zero, like 10.9.0.0/16");
        return new NetworkSubnet(
            cidr,
            spec?.Gateway is { } gateway
                ? Parse<IpAddress>($"{path}.gateway", gateway, "an IP address")
                : cidr.Size > 1 ? cidr.At(1) : cidr.Network,
            [.. (spec?.Excluded ?? []).Select((e, i) => ParseExcluded($"{path}.excluded[{Text(i)}]", e)).Distinct().Order()],
            spec?.BlockPrefixLength ?? VirtualNetworks.DefaultBlockPrefixLength(cidr));
    }

    private static Cidr ParseExcluded(string path, string text) => IpAddress.TryParse(text, CultureInfo.InvariantCulture, out var address)
        ? new Cidr(address, address.Width)
        : Parse<Cidr>(path, text, "an IP address or a CIDR");

    private static T Parse<T>(string path, string text, string rule)
        where T : IParsable<T> => T.TryParse(text, CultureInfo.InvariantCulture, out var value)
            ? value
            : throw new FormatException($"{path} must be {rule}, not '{text}'");

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);
}
