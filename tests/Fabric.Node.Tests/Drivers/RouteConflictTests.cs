using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Node.Tests;

/// <summary>Which routes and routing rules of other programs count as cutting pods off, in both IP families.</summary>
public sealed class RouteConflictTests : IDisposable
{
    private const string Gateway = "fabt-gw";

    private static readonly Dictionary<string, (string V4, string V6)> s_words = new()
    {
        ["IP"] = ("ip -4", "ip -6"), ["ALL"] = ("10.244.0.0/16", "fd00:244::/48"), ["OWN"] = ("10.244.1.0/24", "fd00:244:0:1::/64"),
        ["PART"] = ("10.244.1.64/26", "fd00:244:0:1::40/122"), ["PEER"] = ("10.244.2.0/24", "fd00:244:0:2::/64"),
        ["FREE"] = ("10.244.9.0/24", "fd00:244:0:9::/64"), ["ROUTER"] = ("198.51.100.2", "fd00:51::2"), ["LAN"] = ("198.51.100.0/24", "fd00:51::/64"),
        ["DEFAULT"] = ("0.0.0.0/0", "::/0"),
    };

    private static readonly GatewayRequest s_request = new(new InterfaceName(Gateway), MacAddress.Parse("0a:58:00:00:00:01"), 1400, [.. Both("OWN")],
        [.. Both("ALL")], [], OverlayKind.Vxlan, 4789, [IpAddress.Parse("198.51.100.1")])
    {
        Peers = [new TunnelEvent.TunnelOpened(new NodeName("node-b"), "uid", [IpAddress.Parse("198.51.100.3")], [.. Both("PEER")])],
    };

    private readonly LabNamespace _host;
    private readonly NetworkNamespace _entered;
    private readonly RouteNetlink _netlink;
    private readonly HostConnections _connections;
    private readonly GatewayDevice _device;

    public RouteConflictTests()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        _host = LabNamespace.Create("host", ipv6: true);
        _entered = NetworkNamespace.Open(_host.NetnsPath);
        (_netlink, _connections) = (_entered.Run(RouteNetlink.Open), _entered.Run(HostConnections.Open));
        _device = _entered.Run(() => new GatewayDevice(_netlink, Sysctl.Proc, _connections, isUserspace: false, beforeSysctlChange: null));
        _host.Run("sh", "-ec", $"""
            for name in {Gateway} nic vpn cilium_host; do ip link add $name type veth peer name $name-p; ip link set $name up; ip link set $name-p up; done
            ip link add overlay up type vxlan id 7 dstport 8472; ip link add cni0 up type bridge
            ip address add 198.51.100.1/24 dev nic; ip address add fd00:51::1/64 dev nic nodad
            ip route add default via 198.51.100.2; ip route add default via fd00:51::2
            """);
    }

    [SkippableTheory]
    [InlineData("IP route add OWN dev cilium_host", "OWN: Cilium's route OWN dev cilium_host")]
    [InlineData("IP route add OWN via ROUTER proto kernel", "OWN: Cilium's route OWN via ROUTER dev nic")]
    [InlineData("IP route add OWN dev cni0", "OWN: flannel's route OWN dev cni0")]
    [InlineData("IP route add blackhole PART proto bird", "PART: Calico's route blackhole PART")]
    [InlineData("IP route add ALL dev vpn", "OWN: another program's route ALL dev vpn")]
    [InlineData("IP route add unreachable OWN", "OWN: another program's route unreachable OWN")]
    [InlineData("IP route add PART dev vpn", "PART (tolerable): another program's route PART dev vpn")]
    [InlineData("IP route add default dev vpn table 52; IP rule add priority 5270 lookup 52",
        "OWN: another program's rule \"5270: from all lookup 52\" with the route DEFAULT dev vpn table 52")]
    [InlineData("IP rule add priority 7 to ALL prohibit", "OWN: another program's rule \"7: from all to ALL prohibit\"")]
    [InlineData("IP rule add priority 7 from ALL iif fabt-gw blackhole", "OWN: another program's rule \"7: from ALL iif fabt-gw blackhole\"")]
    [InlineData("IP route add PEER dev cilium_host", "PEER of node-b: Cilium's route PEER dev cilium_host")]
    [InlineData("IP route add PEER dev overlay", "PEER of node-b: another program's route PEER dev overlay")]
    [InlineData("IP route add blackhole PEER proto 80", "PEER of node-b: Calico's route blackhole PEER")]
    public void A_route_that_cuts_pods_off_is_named(string commands, string expected)
    {
        foreach (var isV6 in (bool[])[false, true])
        {
            _host.Run("sh", "-ec", Fill(commands, isV6));

            var conflict = Assert.Single(Configure().All, conflict => conflict.Addresses.IsV6 == isV6);

            Assert.Equal(Fill(expected, isV6),
                $"{conflict.Addresses}{(conflict.IsTolerable ? " (tolerable)" : "")}{(conflict.Peer is { } peer ? $" of {peer}" : "")}: {conflict.Culprit}");
        }
    }

    [SkippableTheory]
    [InlineData("true")]
    [InlineData("IP route delete default")]
    [InlineData("IP route add PEER via ROUTER proto bgp")]
    [InlineData("IP route add PEER dev vpn")]
    [InlineData("IP route add ALL via ROUTER metric 100")]
    [InlineData("IP route add blackhole ALL metric 100")]
    [InlineData("IP route add FREE dev cilium_host")]
    [InlineData("IP route add OWN dev cilium_host table 7; IP route add PEER dev cilium_host table 7; IP rule add fwmark 0x200/0xf00 lookup 7")]
    [InlineData("IP route add default dev vpn table 9; IP rule add not fwmark 9 lookup 9; IP rule add lookup main suppress_prefixlength 0")]
    [InlineData("IP route add default dev vpn table 9; IP rule add from ALL iif fabt-gw lookup 9")]
    [InlineData("IP rule add priority 8 from ALL iif fabt-gw prohibit; IP rule add priority 7 to LAN lookup main")]
    public void A_route_beside_which_pods_work_is_no_conflict(string commands)
    {
        _host.Run("sh", "-ec", $"{Fill(commands, isV6: false)}; {Fill(commands, isV6: true)}");

        Assert.Empty(Configure().All);
    }

    [SkippableTheory]
    [InlineData("IP route add OWN dev vpn")]
    [InlineData("IP route add blackhole PART")]
    [InlineData("IP route add default dev vpn table 52; IP rule add lookup 52")]
    public void The_remedys_command_ends_the_conflict(string commands)
    {
        _host.Run("sh", "-ec", $"{Fill(commands, isV6: false)}; {Fill(commands, isV6: true)}");
        var conflicts = Configure().All;
        Assert.Equal(2, conflicts.Length);

        foreach (var conflict in conflicts)
            _host.Run("sh", "-ec", conflict.Remedy.Split("run: ")[1]);

        Assert.Empty(Configure().All);
    }

    [SkippableFact]
    public void A_plugin_that_has_pods_is_told_from_one_that_is_gone()
    {
        using var pod = LabNamespace.Create("pod");
        _host.Ip("address", "add", "10.244.1.1/24", "dev", "cni0");
        _host.Ip("link", "add", "docker-end", "type", "veth", "peer", "name", "eth1", "netns", pod.Name);
        Assert.True(Configure() is { All.IsEmpty: false, HasOtherPods: false });

        _host.Ip("link", "add", "pod-end", "master", "cni0", "type", "veth", "peer", "name", "eth0", "netns", pod.Name);

        Assert.True(Configure().HasOtherPods);
    }

    public void Dispose()
    {
        _device.Dispose();
        _connections.Dispose();
        _netlink.Dispose();
        _entered.Dispose();
        _host.Dispose();
    }

    private RouteConflicts Configure() => _entered.Run(() => _device.Configure(s_request)).Conflicts;

    private static Cidr[] Both(string word) => [Cidr.Parse(s_words[word].V4), Cidr.Parse(s_words[word].V6)];

    private static string Fill(string text, bool isV6) =>
        s_words.Aggregate(text, (filled, word) => filled.Replace(word.Key, isV6 ? word.Value.V6 : word.Value.V4, StringComparison.Ordinal));
}
