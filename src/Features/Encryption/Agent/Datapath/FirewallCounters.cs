using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Fabric.Encryption.Agent;

/// <summary>Counts the tunnel packets of the WireGuard devices before and after the host's firewall.</summary>
/// <remarks>Handshakes use the underlay's interface, so they succeed even if the firewall drops everything on these devices.</remarks>
internal static partial class FirewallCounters
{
    public const string ChainPrefix = "count-";

    /// <summary>Outside the priorities of iptables and firewalld, which lie between -450 and 300.</summary>
    private const int First = -1000, Last = 1000;

    /// <summary>The prerouting stage ends in the input hook, so that it includes the drops by <c>rp_filter</c>, which happen during routing.</summary>
    private static readonly (FirewallStage Stage, Chain Before, Chain After)[] s_stages =
    [
        (FirewallStage.Prerouting, new("prerouting", First), new("input", First)),
        (FirewallStage.Input, new("input", First), new("input", Last)),
        (FirewallStage.Output, new("output", First), new("output", Last)),
    ];

    public static string Render(WireGuardSettings settings) => string.Join('\n',
        from chain in s_stages.SelectMany(stage => new[] { stage.Before, stage.After }).Distinct()
        let device = chain.Hook == "output" ? "oifname" : "iifname"
        let rules = PathsOf(settings).Select(path =>
            $"{device} \"{path.Device}\" meta nfproto {(path.IsV6 ? "ipv6" : "ipv4")} {settings.TunnelMatch} counter comment \"{chain.LabelOf(path)}\"; ")
        select $"chain {chain.Name} {{ type filter hook {chain.Hook} priority {chain.Priority}; "
            + $"{device} != \"{WireGuardLayout.DevicePrefix}*\" return; {string.Concat(rules)}}}");

    /// <param name="listing">The table as nft prints it. A stage whose counters are missing there is omitted.</param>
    public static ImmutableArray<FirewallCount> Parse(WireGuardSettings settings, string listing)
    {
        var packets = Counter().Matches(listing).ToLookup(
            counter => counter.Groups["label"].Value, counter => long.Parse(counter.Groups["packets"].ValueSpan, CultureInfo.InvariantCulture));
        return
        [
            .. from stage in s_stages
               from path in PathsOf(settings)
               from entered in packets[stage.Before.LabelOf(path)].Take(1)
               from passed in packets[stage.After.LabelOf(path)].Take(1)
               select new FirewallCount(new FirewallPath(stage.Stage, path.Device, path.IsV6), entered, passed),
        ];
    }

    private static IEnumerable<(string Device, bool IsV6)> PathsOf(WireGuardSettings settings) =>
        from device in Enumerable.Range(0, WireGuardLayout.DeviceCount)
        from isV6 in settings.Vteps.Select(vtep => vtep.IsV6).Distinct()
        select (WireGuardLayout.NameOf(device), isV6);

    [GeneratedRegex("""counter packets (?<packets>\d+) bytes \d+ comment "(?<label>[^"]+)""")]
    private static partial Regex Counter();

    private sealed record Chain(string Hook, int Priority)
    {
        public string Name => $"{ChainPrefix}{(Priority == First ? "before" : "after")}-{Hook}";

        public string LabelOf((string Device, bool IsV6) path) => $"{Name} {path.Device} {(path.IsV6 ? "IPv6" : "IPv4")}";
    }
}

public enum FirewallStage
{
    /// <summary>Includes reverse path filters.</summary>
    Prerouting,
    Input,
    Output,
}

/// <summary>The tunnel packets of one WireGuard device and IP family, at one stage of the host's firewall.</summary>
public sealed record FirewallPath(FirewallStage Stage, string Device, bool IsV6);

/// <summary>Packets since the rules were written. The two numbers are not read at the same instant.</summary>
public sealed record FirewallCount(FirewallPath Path, long Entered, long Passed);
