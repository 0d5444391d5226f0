using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Encryption;

/// <summary>The nftables chains that keep pods' plaintext off the underlay.</summary>
/// <remarks>In strict mode they also drop and count tunnel packets outside WireGuard, and pod packets outside a tunnel.</remarks>
internal sealed partial class PlaintextFilter(WireGuardSettings settings)
{
    private const int ChainsOfStrictMode = 5;

    /// <summary>The dropped packets; null if the rules of strict mode are missing or disabled.</summary>
    /// <remarks>It does not compare with what this agent wrote, because the table may be that of the agent before.</remarks>
    /// <param name="listing">The table as nft prints it.</param>
    public static (long Received, long Sent)? Parse(string listing)
    {
        var chains = Chain().Matches(listing);
        return chains.Count == ChainsOfStrictMode && chains.All(chain => chain.Groups["rules"].Success)
            && !listing.Contains("dormant", StringComparison.Ordinal)
            ? (Count("received"), Count("sent")) : null;

        long Count(string name) => Counter().Matches(listing).Where(counter => counter.Groups["name"].Value == name)
            .Sum(counter => long.Parse(counter.Groups["packets"].ValueSpan, CultureInfo.InvariantCulture));
    }

    public string Render(WireGuardSetup setup) => $"""
        {RenderChain("icmp-errors", "output", "filter", settings.Vteps.Select(MatchErrorsAboutTunnelPackets))}
        {(setup.IsStrict ? RenderStrictMode(setup.ClusterCidrs) : "")}
        """;

    private static string RenderChain(string name, string hook, string priority, IEnumerable<string> matches) =>
        $"chain {name} {{ type filter hook {hook} priority {priority}; {string.Concat(matches.Select(match => $"{match} drop; "))}}}";

    /// <summary>
    /// An ICMP error quotes the decrypted packet, and leaves past WireGuard. The kernel sends one whenever the overlay's port is closed, as during a restart of
    /// ovs-vswitchd. The offsets are those of the quoted destination address, protocol and destination port, in bits.
    /// </summary>
    private string MatchErrorsAboutTunnelPackets(IpAddress vtep)
    {
        var (icmp, address, protocol, port) = vtep.IsV6 ? ("icmpv6", 256, 112, 400) : ("icmp", 192, 136, 240);
        return $"{icmp} type {{ destination-unreachable, time-exceeded, parameter-problem }} "
            + $"@th,{address},{vtep.Width} 0x{Convert.ToHexStringLower(vtep.ToNet().GetAddressBytes())} @th,{protocol},8 {settings.OverlayProtocol}"
            + (settings.OverlayPort == 0 ? "" : $" @th,{port},16 {settings.OverlayPort}");
    }

    private string RenderStrictMode(ImmutableArray<Cidr> clusterCidrs)
    {
        var tunnel = settings.TunnelMatch;
        var (inside, local) = ($"\"{WireGuardLayout.DevicePrefix}*\"", $"{{ \"lo\", \"{GatewayShape.Device}\" }}");
        (string Ip, string Pods)[] families =
            [.. clusterCidrs.GroupBy(cidr => cidr.IsV6).Select(same => (same.Key ? "ip6" : "ip", $"{{ {string.Join(", ", same)} }}"))];
        return string.Join('\n', "counter received {}", "counter sent {}",
            Counting("prerouting", "raw", "received", families.Select(f => $"iifname != {local} {f.Ip} saddr {f.Pods} {f.Ip} daddr {f.Pods}")),
            Counting("input", "raw", "received", [$"{tunnel} iifname != {inside}"]),
            Counting("output", "filter", "sent", [$"{tunnel} oifname != {inside}"]),
            Counting("postrouting", "filter", "sent", families.Select(f => $"oifname != {local} {f.Ip} daddr {f.Pods}")));

        static string Counting(string hook, string priority, string counter, IEnumerable<string> matches) =>
            RenderChain(hook, hook, priority, matches.Select(match => $"{match} counter name {counter}"));
    }

    /// <summary>The group <c>rules</c> matches only if the chain has rules, and all of them drop.</summary>
    [GeneratedRegex(@"^\tchain (?!" + FirewallCounters.ChainPrefix + @")\S+ \{\n.* hook .*\n(?<rules>(.* drop\n)+\t\})?",
        RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex Chain();

    [GeneratedRegex(@"counter (?<name>\w+) \{\s+packets (?<packets>\d+)")]
    private static partial Regex Counter();
}
