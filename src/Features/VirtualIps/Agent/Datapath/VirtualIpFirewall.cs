using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Nftables;

namespace Fabric.VirtualIps.Agent;

/// <summary>
/// Rejects traffic to the host itself at a virtual IP. Connections to Services and replies to pods are not affected, because they are translated earlier. The
/// table exists only while the host has a virtual IP.
/// </summary>
/// <remarks>
/// Node ports and host ports match every local address. So a connection to a port that the address's Services lack is first translated to its own destination:
/// only a connection's first translation applies, so it reaches the host itself. A connection to a Service's port must reach kube-proxy, so it carries
/// <see cref="ManagedAddress.PacketMark"/> through the NAT chains, and portmap is configured to ignore that mark.
/// The sets <c>held</c> have all virtual IPs of the host, <c>filtered</c> those whose ports are known, and <c>open</c> these ports.
/// </remarks>
internal sealed class VirtualIpFirewall : IDisposable
{
    /// <summary>The table's name, of family inet.</summary>
    public const string Table = "fabric-addresses";

    /// <summary>kube-proxy's IPVS takes connections to Services in the same hook, at 98 and 99.</summary>
    private const int AfterIpvs = 110;

    /// <summary>Just after conntrack, at -200, and so before the NAT chains of Fabric, kube-proxy and other plugins.</summary>
    private const int BeforeAllNat = -190;

    /// <summary>The kernel runs all NAT chains of these hooks at -100.</summary>
    private const int AfterAllNat = -90;

    private static readonly Dictionary<string, int> s_protocols = new(StringComparer.Ordinal) { ["TCP"] = 6, ["UDP"] = 17, ["SCTP"] = 132 };

    private readonly OwnedTable _table = new($"inet {Table}");
    private HashSet<(string Set, string Element)> _elements = [];

    /// <summary>Applies the rules to exactly these addresses. A changed address updates only its set elements.</summary>
    /// <exception cref="NftablesException">nft rejects the change; nothing is modified.</exception>
    public void Write(ImmutableArray<VirtualIp> addresses)
    {
        var elements = addresses.SelectMany(ElementsOf).ToHashSet();
        _table.Write(Render(elements), elements.Count == 0 || _elements.Count == 0 ? null
            : Commands("delete", _elements.Except(elements)) + Commands("add", elements.Except(_elements)));
        _elements = elements;
    }

    private static IEnumerable<(string Set, string Element)> ElementsOf(VirtualIp virtualIp)
    {
        var (address, suffix) = (virtualIp.Address.ToString(), virtualIp.Address.IsV6 ? '6' : '4');
        yield return ($"held{suffix}", address);
        if (virtualIp.Binding?.Ports is not { } ports)
            yield break;
        yield return ($"filtered{suffix}", address);
        foreach (var port in ports)
        {
            if (port.Split('/') is [var protocol, var number] && s_protocols.TryGetValue(protocol, out var code) && ushort.TryParse(number, out var parsed))
                yield return ($"open{suffix}", $"{address} . {code} . {parsed}");
        }
    }

    internal static string Render(HashSet<(string Set, string Element)> elements)
    {
        // "table" before "delete": deleting a table that does not exist would fail.
        var deleteTable = $"table inet {Table}\ndelete table inet {Table}\n";
        return elements.Count == 0 ? deleteTable : deleteTable + $$"""
            table inet {{Table}} {
                set held4 {
                    typeof ip daddr;
                }
                set held6 {
                    typeof ip6 daddr;
                }
                set filtered4 {
                    typeof ip daddr;
                }
                set filtered6 {
                    typeof ip6 daddr;
                }
                set open4 {
                    type ipv4_addr . inet_proto . inet_service;
                }
                set open6 {
                    type ipv6_addr . inet_proto . inet_service;
                }
                chain other_ports {
                    ip daddr @filtered4 ip daddr . meta l4proto . th dport != @open4 dnat ip to ip daddr
                    ip6 daddr @filtered6 ip6 daddr . meta l4proto . th dport != @open6 dnat ip6 to ip6 daddr
                    ip daddr @held4 meta mark set meta mark | {{ManagedAddress.PacketMark}}
                    ip6 daddr @held6 meta mark set meta mark | {{ManagedAddress.PacketMark}}
                }
                chain unmark {
                    ct original ip daddr @held4 meta mark set meta mark & {{~ManagedAddress.PacketMark}}
                    ct original ip6 daddr @held6 meta mark set meta mark & {{~ManagedAddress.PacketMark}}
                }
                chain after_prerouting {
                    type filter hook prerouting priority {{AfterAllNat}}; policy accept;
                    meta mark & {{ManagedAddress.PacketMark}} != 0 jump unmark
                }
                chain after_output {
                    type filter hook output priority {{AfterAllNat}}; policy accept;
                    meta mark & {{ManagedAddress.PacketMark}} != 0 jump unmark
                }
                chain prerouting {
                    type nat hook prerouting priority {{BeforeAllNat}}; policy accept;
                    jump other_ports
                }
                chain output {
                    type nat hook output priority {{BeforeAllNat}}; policy accept;
                    jump other_ports
                }
                chain refuse {
                    ct direction reply accept comment "let rejections reach clients on this host"
                    icmp type echo-request accept
                    icmpv6 type { echo-request, nd-neighbor-solicit, nd-neighbor-advert } accept
                    meta l4proto tcp reject with tcp reset
                    reject
                }
                chain input {
                    type filter hook input priority {{AfterIpvs}}; policy accept;
                    ip daddr @held4 jump refuse
                    ip6 daddr @held6 jump refuse
                }
            }

            """ + Commands("add", elements);
    }

    private static string Commands(string verb, IEnumerable<(string Set, string Element)> elements) => string.Concat(elements
        .GroupBy(e => e.Set, e => e.Element).Select(set => $"{verb} element inet {Table} {set.Key} {{ {string.Join(", ", set)} }}\n"));

    /// <summary>Releases its resources; the table remains.</summary>
    public void Dispose() => _table.Dispose();
}
