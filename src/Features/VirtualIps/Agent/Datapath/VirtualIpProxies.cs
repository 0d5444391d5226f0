using System.Net;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Route;

namespace Fabric.VirtualIps.Agent;

/// <summary>Makes an interface answer neighbor solicitations for IPv6 virtual IPs that are configured on another device.</summary>
/// <remarks>
/// Proxy entries have no lifetime, so those of a dead agent would answer forever. An nftables table drops their advertisements once its lease has expired.
/// It spares an advertisement that has the virtual IP as its source: that comes from an interface with the address.
/// </remarks>
internal sealed class VirtualIpProxies(RouteNetlink host) : IDisposable
{
    public const string Table = "ip6 fabric-proxies";

    /// <summary>Marks Fabric's entries. No routing daemon has this number (linux/rtnetlink.h).</summary>
    private const byte Protocol = 0xFA;

    /// <summary>An advertisement's target, and a packet's source, as integers. nft 1.0.6 has no name for the target.</summary>
    private const string Target = "@th,64,128", Source = "@nh,64,128";

    private readonly OwnedTable _table = new(Table);
    private HashSet<IPAddress> _targets = [];

    public static IEnumerable<ProxyNeighbour> List(RouteNetlink host) => host.ListProxies().Where(proxy => proxy.Protocol == Protocol);

    /// <summary>Answers for exactly these addresses, each on its interface, until the lifetime ends.</summary>
    public void Write(IEnumerable<(IPAddress Address, int LinkIndex)> addresses, TimeSpan lifetime)
    {
        var wanted = addresses.Select(a => new ProxyNeighbour(a.LinkIndex, a.Address, Protocol)).ToHashSet();
        var existing = List(host).ToHashSet();
        // No entry may exist without its rule, so entries are deleted before the table is written, and added afterwards.
        foreach (var stale in existing.Except(wanted))
            host.DeleteProxy(stale);
        WriteTable([.. wanted.Select(proxy => proxy.Address)]);
        if (wanted.Count == 0)
            return;
        var seconds = Math.Max(1, (int)lifetime.TotalSeconds);
        _table.ChangeDynamicSets($"flush set {Table} lease\nadd element {Table} lease {{ nd-neighbor-advert timeout {seconds}s }}\n");
        foreach (var missing in wanted.Except(existing))
            host.AddProxy(missing);
    }

    private void WriteTable(HashSet<IPAddress> targets)
    {
        // "table" before "delete": deleting a table that does not exist would fail.
        var deleteTable = $"table {Table}\ndelete table {Table}\n";
        var text = targets.Count == 0 ? deleteTable : deleteTable + $$"""
            table {{Table}} {
                set targets {
                    typeof {{Target}};
                }
                set lease {
                    typeof icmpv6 type; flags dynamic, timeout;
                }
                chain output {
                    type filter hook output priority filter; policy accept;
                    icmpv6 type nd-neighbor-advert icmpv6 type != @lease {{Target}} @targets {{Source}} != @targets drop
                }
            }

            """ + Command("add", targets);
        var isIncremental = targets.Count > 0 && _targets.Count > 0;
        _table.Write(text, isIncremental ? Command("delete", _targets.Except(targets)) + Command("add", targets.Except(_targets)) : null);
        _targets = targets;
    }

    private static string Command(string verb, IEnumerable<IPAddress> targets)
    {
        var elements = string.Join(", ", targets.Select(target => $"0x{Convert.ToHexStringLower(target.GetAddressBytes())}").Order(StringComparer.Ordinal));
        return elements.Length == 0 ? "" : $"{verb} element {Table} targets {{ {elements} }}\n";
    }

    /// <summary>Releases its resources; the entries and the table remain.</summary>
    public void Dispose() => _table.Dispose();
}
