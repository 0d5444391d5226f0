using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>The nftables chains that keep pods' plaintext off the underlay.</summary>
/// <remarks>
/// They drop and count tunnel packets to an encrypted peer that would bypass WireGuard. In strict mode they drop all tunnel packets outside WireGuard, and all
/// pod packets outside a tunnel. The parsers check only the table's outline, not the exact rules, because the previous agent may have written it.
/// </remarks>
internal sealed partial class PlaintextFilter(WireGuardSettings settings)
{
    private const string DevicePattern = $"\"{WireGuardLayout.DevicePrefix}*\"", Misrouted = "misrouted";

    private static readonly string[] s_strictModeChains = ["icmp-errors", "prerouting", "input", "output", "postrouting"];

    /// <summary>Whether the chains of strict mode are in effect.</summary>
    /// <param name="listing">The table as nft prints it.</param>
    public static bool IsStrict(string listing) => DroppingChains(listing).IsSupersetOf(s_strictModeChains);

    /// <summary>The addresses whose tunnel packets can't bypass WireGuard.</summary>
    public static ImmutableHashSet<IpAddress> ParseGuarded(string listing) => !DroppingChains(listing).Contains(Misrouted) ? [] :
    [
        .. from set in PeerSet().Matches(listing)
           where listing.Contains($"daddr @{set.Groups["name"].Value} ", StringComparison.Ordinal)
           from element in set.Groups["elements"].Value.Split(',', StringSplitOptions.TrimEntries)
           select IpAddress.Parse(element),
    ];

    /// <summary>The numbers of dropped plaintext packets.</summary>
    public static (long Received, long Sent) ParseCounters(string listing)
    {
        return (Count("received"), Count("sent"));

        long Count(string name) => Counter().Matches(listing).Where(counter => counter.Groups["name"].Value == name)
            .Sum(counter => long.Parse(counter.Groups["packets"].ValueSpan, CultureInfo.InvariantCulture));
    }

    /// <summary>The nft commands that add or delete VTEPs in the sets of peers whose tunnel packets must use WireGuard.</summary>
    public static string RenderElements(string verb, IEnumerable<IpAddress> vteps) => string.Concat(vteps.Order().GroupBy(vtep => vtep.IsV6)
        .Select(family => $"{verb} element {EncryptionTable.Name} {SetOf(family.Key)} {{ {string.Join(", ", family)} }}\n"));

    /// <remarks>The postrouting hook sees the device through which a packet really leaves: routing may be repeated after the output hook.</remarks>
    public string Render(WireGuardSetup setup) => $$"""
        counter received {}
        counter sent {}
        set {{SetOf(isV6: false)}} { typeof ip daddr; }
        set {{SetOf(isV6: true)}} { typeof ip6 daddr; }
        chain decrypted { type filter hook input priority 1001; iifname {{DevicePattern}} {{settings.TunnelMatch}} meta mark set 0x{{DecryptedMark.Value:x}}; }
        {{RenderChain(Misrouted, "postrouting", "1000", settings.Vteps.Select(vtep =>
            $"{settings.TunnelMatch} oifname != {DevicePattern} {(vtep.IsV6 ? "ip6" : "ip")} daddr @{SetOf(vtep.IsV6)} counter name sent"))}}
        {{RenderChain("icmp-errors", "output", "filter", settings.Vteps.Select(MatchErrorsAboutTunnelPackets))}}
        {{(setup.IsStrict ? RenderStrictMode(setup.ClusterCidrs) : "")}}
        """;

    private static string SetOf(bool isV6) => isV6 ? "peers6" : "peers4";

    private static HashSet<string> DroppingChains(string listing) =>
        listing.Contains("dormant", StringComparison.Ordinal) ? [] : [.. DroppingChain().Matches(listing).Select(chain => chain.Groups["name"].Value)];

    private static string RenderChain(string name, string hook, string priority, IEnumerable<string> matches) =>
        $"chain {name} {{ type filter hook {hook} priority {priority}; {string.Concat(matches.Select(match => $"{match} drop; "))}}}";

    /// <summary>
    /// The nftables match for ICMP errors that would leak plaintext.
    /// An ICMP error quotes the decrypted packet, and bypasses WireGuard. The kernel sends one whenever the overlay's port is closed, as during a restart of
    /// ovs-vswitchd. The offsets are those of the quoted destination address, protocol and destination port, in bits.
    /// </summary>
    private string MatchErrorsAboutTunnelPackets(IpAddress vtep)
    {
        var (icmp, address, protocol, port) = vtep.IsV6 ? ("icmpv6", 256, 112, 400) : ("icmp", 192, 136, 240);
        return $"{icmp} type {{ destination-unreachable, time-exceeded, parameter-problem }} "
            + $"@th,{address},{vtep.Width} 0x{Convert.ToHexStringLower(vtep.ToIPAddress().GetAddressBytes())} @th,{protocol},8 {settings.OverlayProtocol}"
            + (settings.OverlayPort == 0 ? "" : $" @th,{port},16 {settings.OverlayPort}");
    }

    private string RenderStrictMode(ImmutableArray<Cidr> clusterCidrs)
    {
        var tunnel = settings.TunnelMatch;
        var local = $"{{ \"lo\", \"{GatewayLayout.Device}\" }}";
        (string Ip, string Pods)[] families =
            [.. clusterCidrs.GroupBy(cidr => cidr.IsV6).Select(family => (family.Key ? "ip6" : "ip", $"{{ {string.Join(", ", family)} }}"))];
        return string.Join('\n',
            CountingChain("prerouting", "raw", "received", families.Select(f => $"iifname != {local} {f.Ip} saddr {f.Pods} {f.Ip} daddr {f.Pods}")),
            CountingChain("input", "raw", "received", [$"{tunnel} iifname != {DevicePattern}"]),
            CountingChain("output", "filter", "sent", [$"{tunnel} oifname != {DevicePattern}"]),
            CountingChain("postrouting", "filter", "sent", families.Select(f => $"oifname != {local} {f.Ip} daddr {f.Pods}")));

        static string CountingChain(string hook, string priority, string counter, IEnumerable<string> matches) =>
            RenderChain(hook, hook, priority, matches.Select(match => $"{match} counter name {counter}"));
    }

    /// <summary>A base chain that has rules, all of which drop.</summary>
    [GeneratedRegex(@"^\tchain (?<name>\S+) \{\n.* hook .*\n(.* drop\n)+\t\}", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex DroppingChain();

    [GeneratedRegex(@"\tset (?<name>peers[46]) \{[^{}]*elements = \{(?<elements>[^}]*)\}")]
    private static partial Regex PeerSet();

    [GeneratedRegex(@"counter (?<name>\w+) \{\s+packets (?<packets>\d+)")]
    private static partial Regex Counter();
}
