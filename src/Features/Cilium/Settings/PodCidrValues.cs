using Fabric.Messages;

namespace Fabric.Cilium;

/// <summary>The pod addresses of one IP family.</summary>
/// <param name="Cidrs">At least one. Each is a CIDR or has a variable.</param>
/// <param name="MaskSize">The prefix length of a node's share.</param>
internal sealed record PodRange(bool IsV6, IReadOnlyList<string> Cidrs, long? MaskSize);

/// <summary>Sets the Helm values for pod CIDRs that Cilium itself assigns to the nodes.</summary>
internal static class PodCidrValues
{
    private const int ShrunkPrefixLength = 16;

    /// <summary>The first ClusterIPs of kubeadm and Talos, and of k3s and RKE2. Files don't show a cluster's own.</summary>
    private static readonly IpAddress[] s_usualClusterIps = [IpAddress.Parse("10.96.0.1"), IpAddress.Parse("10.43.0.1")];

    public static void Set(IReadOnlyList<PodRange> families, SourceObject source, CiliumInput input, ConversionOutput output)
    {
        output.SetValue("options.pod-cidr-source", "fabric");
        output.SetValue("options.cluster-cidr", string.Join(',', families.Select(family => WithoutUsedAddresses(family.Cidrs[0], source, input, output))));
        foreach (var family in families)
        {
            var (option, byDefault, min, max) = family.IsV6 ? ("node-prefix-length-v6", 64, 16, 120) : ("node-prefix-length", 24, 8, 30);
            var length = Math.Clamp(family.MaskSize ?? byDefault, min, max);
            if (length != byDefault)
                output.SetValue($"options.{option}", length);
            if (family.MaskSize is { } size && size != length || Cidr.ParseOrNull(family.Cidrs[0])?.PrefixLength >= length)
            {
                output.Note(NoteKind.Action, source, null, $"A node's prefix length must be from {min} to {max}, and longer than the pod CIDR's.",
                    $"Choose options.{option} and options.cluster-cidr accordingly.");
            }
            foreach (var cidr in family.Cidrs.Skip(1))
                output.Note(NoteKind.Action, source, null, "options.cluster-cidr has one CIDR of each IP family.",
                    $"After the move, run: kubectl fabric cidr add {cidr}");
        }
    }

    /// <summary>Cilium's default, 10.0.0.0/8, contains the Services' CIDR and often the nodes. Fabric refuses that.</summary>
    private static string WithoutUsedAddresses(string text, SourceObject source, CiliumInput input, ConversionOutput output)
    {
        if (Cidr.ParseOrNull(text) is not { } cidr)
            return text;
        var assumed = !input.IsCluster && cidr.PrefixLength <= 8 ? s_usualClusterIps : [];
        var used = UsedAddresses.OfNodes(input).Concat(UsedAddresses.OfServices(input)).Concat(assumed).Where(cidr.Contains).ToList();
        if (used.Count == 0)
            return text;
        var reason = $"The pod CIDR {cidr} contains addresses of nodes or Services, which Fabric does not permit.";
        var count = cidr.IsV6 || cidr.PrefixLength >= ShrunkPrefixLength ? 0 : 1 << (ShrunkPrefixLength - cidr.PrefixLength);
        foreach (var part in Enumerable.Range(0, count).Select(index => cidr.Subnet(ShrunkPrefixLength, (UInt128)index)))
        {
            if (used.Exists(part.Contains))
                continue;
            output.Note(NoteKind.Narrowed, source, null, $"{reason} It becomes {part}.", "Check that your network does not use that range.");
            return $"{part}";
        }
        output.Note(NoteKind.Action, source, null, reason, "Set options.cluster-cidr to an unused range.");
        return text;
    }
}
