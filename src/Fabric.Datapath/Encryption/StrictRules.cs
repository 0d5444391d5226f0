using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Datapath.Encryption;

/// <summary>The nftables table of strict mode. It drops and counts tunnel packets outside WireGuard, and pod packets outside a tunnel.</summary>
/// <param name="overlayPort">0 for GRE.</param>
internal sealed partial class StrictRules(int overlayPort) : IDisposable
{
    public const string Table = "inet fabric-encryption";

    private OwnedTable? _table;
    private bool _isDeleted;

    /// <returns>False if the table was like this already.</returns>
    public bool Write(ImmutableArray<Cidr> clusterCidrs)
    {
        _isDeleted = false;
        return (_table ??= new OwnedTable(Table)).Write(Render(clusterCidrs));
    }

    /// <returns>False if there was no table.</returns>
    public bool Delete()
    {
        if (_isDeleted)
            return false;
        var existed = (_table ??= new OwnedTable(Table)).Delete();
        Dispose();
        (_table, _isDeleted) = (null, true);
        return existed;
    }

    /// <summary>The dropped packets; null if the table is missing or has been disarmed.</summary>
    /// <remarks>It does not compare with what this agent wrote, because the table may be that of the agent before.</remarks>
    public (long Received, long Sent)? Read()
    {
        var listing = (_table ??= new OwnedTable(Table)).Read();
        var chains = Chain().Matches(listing);
        return chains.Count == 4 && chains.All(chain => chain.Groups["rules"].Success) && !listing.Contains("dormant", StringComparison.Ordinal)
            ? (Count("received"), Count("sent")) : null;

        long Count(string name) => Counter().Matches(listing).Where(counter => counter.Groups["name"].Value == name)
            .Sum(counter => long.Parse(counter.Groups["packets"].ValueSpan, CultureInfo.InvariantCulture));
    }

    public void Dispose() => _table?.Dispose();

    private string Render(ImmutableArray<Cidr> clusterCidrs)
    {
        var (tunnel, inside) = (overlayPort == 0 ? "meta l4proto gre" : $"udp dport {overlayPort}", $"\"{WireGuardLayout.DevicePrefix}*\"");
        var local = $"{{ \"lo\", \"{GatewayShape.Device}\" }}";
        (string Ip, string Pods)[] families =
            [.. clusterCidrs.GroupBy(cidr => cidr.IsV6).Select(same => (same.Key ? "ip6" : "ip", $"{{ {string.Join(", ", same)} }}"))];
        return $$"""
            table {{Table}}
            delete table {{Table}}
            table {{Table}} {
                counter received {}
                counter sent {}
            {{Chain("prerouting", "raw", "received", families.Select(f => $"iifname != {local} {f.Ip} saddr {f.Pods} {f.Ip} daddr {f.Pods}"))}}
            {{Chain("input", "raw", "received", [$"{tunnel} iifname != {inside}"])}}
            {{Chain("output", "filter", "sent", [$"{tunnel} oifname != {inside}"])}}
            {{Chain("postrouting", "filter", "sent", families.Select(f => $"oifname != {local} {f.Ip} daddr {f.Pods}"))}}
            }

            """;

        static string Chain(string hook, string priority, string counter, IEnumerable<string> matches) =>
            $"chain {hook} {{ type filter hook {hook} priority {priority}; {string.Concat(matches.Select(match => $"{match} counter name {counter} drop; "))}}}";
    }

    /// <summary>The group <c>rules</c> matches only if the chain has rules, and all of them drop.</summary>
    [GeneratedRegex(@"^\tchain \w+ \{\n.* hook .*\n(?<rules>(.* drop\n)+\t\})?", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex Chain();

    [GeneratedRegex(@"counter (?<name>\w+) \{\s+packets (?<packets>\d+)")]
    private static partial Regex Counter();
}
