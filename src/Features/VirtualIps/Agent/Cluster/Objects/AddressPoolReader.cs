using System.Collections.Immutable;
using System.Globalization;
using Fabric.Kubernetes;
using Fabric.Messages;

namespace Fabric.VirtualIps.Agent;

/// <summary>Reads AddressPool objects. If a field can't be read, the fault names its path.</summary>
/// <remarks>The API server has checked what a schema can express, but an older schema may have let other values pass.</remarks>
public static class AddressPoolReader
{
    /// <summary>Addresses that no client can send to from another network.</summary>
    private static readonly ImmutableArray<(Cidr Cidr, string Kind)> s_special =
    [
        (Cidr.Parse("0.0.0.0/8"), "unspecified"), (Cidr.Parse("127.0.0.0/8"), "loopback"), (Cidr.Parse("169.254.0.0/16"), "link-local"),
        (Cidr.Parse("224.0.0.0/3"), "multicast or reserved"), (Cidr.Parse("::/8"), "loopback or reserved"), (Cidr.Parse("fe80::/10"), "link-local"),
        (Cidr.Parse("ff00::/8"), "multicast"),
    ];

    public static PoolObservation Read(AddressPoolObject pool)
    {
        var meta = pool.Metadata;
        var (ranges, fault) = (ImmutableArray<AddressRange>.Empty, (string?)null);
        ObjectSelector? nodes = null;
        try
        {
            nodes = pool.Spec?.NodeSelector?.ValidateOrNull("spec.nodeSelector");
            ranges = ParseRanges(pool.Spec?.Addresses ?? []);
            pool.Spec?.ServiceSelector?.ValidateOrNull("spec.serviceSelector");
            pool.Spec?.EgressSelector?.ValidateOrNull("spec.egressSelector");
        }
        catch (FormatException e)
        {
            fault = e.Message;
        }
        return new PoolObservation(new ObjectRef(AddressPoolObject.Resource.Kind, "", meta.Name!, meta.Uid!, meta.ResourceVersion!),
            meta.Generation ?? 0, meta.CreationTimestamp ?? default, ranges, fault)
        {
            NodeSelector = nodes,
            Interfaces = pool.Spec?.Interfaces ?? [],
        };
    }

    public static bool MatchesService(AddressPoolObject pool, ObjectMeta service) => pool.IsForServices
        && (pool.Spec?.Namespaces is not { IsEmpty: false } namespaces || namespaces.Contains(service.Namespace!))
        && (pool.Spec?.ServiceSelector is not { IsEmpty: false } selector || selector.Matches(service.Labels));

    private static ImmutableArray<AddressRange> ParseRanges(ImmutableArray<string> texts)
    {
        if (texts.IsEmpty)
            throw new FormatException("spec.addresses must have a CIDR or FIRST-LAST");
        var ranges = new List<AddressRange>();
        foreach (var (index, text) in texts.Index())
        {
            var path = string.Create(CultureInfo.InvariantCulture, $"spec.addresses[{index}]");
            var range = ParseRange(path, text.Replace(" ", "", StringComparison.Ordinal));
            if (s_special.FirstOrDefault(s => range.Overlaps(s.Cidr)) is { Kind: { } kind })
                throw new FormatException($"{path} '{text}' has {kind} addresses, which are not routable: remove them");
            if (ranges.FindIndex(range.Overlaps) is >= 0 and var earlier)
                throw new FormatException($"{path} '{text}' overlaps '{texts[earlier]}': write each address once");
            ranges.Add(range);
        }
        return [.. ranges];
    }

    private static AddressRange ParseRange(string path, string text)
    {
        if (AddressRange.TryParse(text, CultureInfo.InvariantCulture, out var range))
            return range;
        if (Cidr.TryParse(text, CultureInfo.InvariantCulture, out var cidr))
            return HostsOf(cidr);
        throw new FormatException(text.Split('-') is [var first, var last]
            && IpAddress.TryParse(first, CultureInfo.InvariantCulture, out var a) && IpAddress.TryParse(last, CultureInfo.InvariantCulture, out var b)
            ? a.IsV6 == b.IsV6 ? $"{path} is written backwards: write {b}-{a}" : $"{path} must have two addresses of one family, not '{text}'"
            : $"{path} must be ADDRESS/PREFIX with the host bits zero, FIRST-LAST or an address, not '{text}'");
    }

    /// <summary>Excludes the network and broadcast addresses, which some routers and clients treat specially (RFC 919; RFC 4291, 2.6.1).</summary>
    private static AddressRange HostsOf(Cidr cidr) => cidr.Size <= 2
        ? new AddressRange(cidr.Network, cidr.Last)
        : new AddressRange(cidr.At(1), cidr.IsV6 ? cidr.Last : cidr.At(cidr.Size - 2));
}
