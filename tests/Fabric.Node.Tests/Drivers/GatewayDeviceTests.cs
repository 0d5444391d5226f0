using Fabric.Datapath.Drivers;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Route;
using Fabric.Messages;
using Fabric.Node.Tests.Pipeline;
using Fabric.Services.Agent;

namespace Fabric.Node.Tests;

/// <summary>The gateway device on a machine on which others have routes, addresses and settings of their own.</summary>
public sealed class GatewayDeviceTests : IDisposable
{
    private const string Gateway = "fabt-gw", Nic = "fabt-nic", Router = "198.51.100.2";

    private static readonly GatewayRequest s_request = new(
        new InterfaceName(Gateway), MacAddress.Parse("0a:58:00:00:00:01"), 1400, [Cidr.Parse("10.244.0.0/24")], [Cidr.Parse("10.244.0.0/16")], [],
        OverlayKind.Vxlan, 4789, []);

    private readonly LabNamespace _host;
    private readonly LabNamespace _outside;
    private readonly NetworkNamespace _entered;
    private readonly RouteNetlink _netlink;
    private readonly HostConnections _connections;
    private readonly GatewayDevice _device;

    public GatewayDeviceTests()
    {
        Skip.If(LabRequirements.Missing is not null, LabRequirements.Missing ?? "");
        _host = LabNamespace.Create("host");
        _outside = LabNamespace.Create("outside");
        _entered = NetworkNamespace.Open(_host.NetnsPath);
        // What is opened inside stays bound to that namespace.
        _netlink = _entered.Run(RouteNetlink.Open);
        _connections = _entered.Run(HostConnections.Open);
        _device = _entered.Run(() => new GatewayDevice(_netlink, Sysctl.Proc, _connections, isUserspace: false, beforeSysctlChange: null));
        _host.Ip("link", "add", Gateway, "type", "veth", "peer", "name", $"{Gateway}2");
        _host.Ip("link", "add", Nic, "type", "veth", "peer", "name", "eth0", "netns", _outside.Name);
        SetUp(_host, Nic, "198.51.100.1/24");
        SetUp(_outside, "eth0", $"{Router}/24");
        _outside.Ip("route", "add", "10.244.0.0/16", "via", "198.51.100.1");
    }

    [SkippableTheory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Pods_of_another_bridge_still_reach_their_gateway_the_node_and_external_hosts(bool areFirst)
    {
        if (!areFirst)
            Configure();
        using var pod = AddOthersPod();

        var others = Configure().ForeignRoutes;

        Assert.Equal(["10.244.0.0/16 dev kbr0"], others.AsEnumerable());
        Assert.Equal("10.244.0.0/16 dev kbr0 proto kernel scope link src 10.244.0.1", _host.Ip("route", "show", "10.244.0.0/16").Trim());
        pod.MustPing("10.244.0.1");
        _host.MustPing("10.244.0.2");
        using var server = LabTraffic.Serve(_outside, 8080, "outside");
        Assert.Equal("outside 10.244.0.2", await LabTraffic.AskAsync(pod, Router, 8080));
        Assert.Empty(Configure().Changes);

        _host.Ip("link", "delete", "kbr0");
        Assert.Empty(Configure().ForeignRoutes);
        Assert.StartsWith("10.244.0.0/16 via 169.254.1.1 dev fabt-gw proto static src 10.244.0.2 ", _host.Ip("route", "show", "10.244.0.0/16"), StringComparison.Ordinal);
        Assert.Contains("inet 10.244.0.1/32", _host.Ip("address", "show", "dev", Gateway), StringComparison.Ordinal);
        Assert.Empty(Configure().Changes);
    }

    [SkippableFact]
    public void A_foreign_route_added_later_takes_precedence_over_Fabrics()
    {
        Configure();

        _host.Ip("route", "add", "10.244.0.0/16", "via", Router);
        Assert.Contains($"via {Router} dev {Nic}", _host.Ip("route", "get", "10.244.9.9"), StringComparison.Ordinal);

        _host.Ip("route", "delete", "10.244.0.0/16", "via", Router);
        Assert.Contains($"dev {Gateway}", _host.Ip("route", "get", "10.244.9.9"), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void An_operators_routes_stay_and_the_node_still_reaches_its_own_pods()
    {
        _host.Ip("route", "add", "10.244.0.0/16", "via", Router, "metric", "100");
        _host.Ip("route", "add", "blackhole", "10.244.7.0/24");
        _host.Ip("route", "add", "10.0.0.0/8", "via", Router);

        var made = Configure();

        Assert.Equal([$"10.244.0.0/16 via {Router} dev {Nic}", "blackhole 10.244.7.0/24"], made.ForeignRoutes.Order(StringComparer.Ordinal));
        Assert.Contains($"via {Router} dev {Nic}", _host.Ip("route", "get", "10.244.9.9"), StringComparison.Ordinal);
        Assert.Contains($"dev {Gateway} src 10.244.0.2", _host.Ip("route", "get", "10.244.0.7"), StringComparison.Ordinal);
        _host.Ip("route", "delete", "10.244.0.0/16", "via", Router);
        Configure();
        Assert.Equal("", _host.Ip("route", "show", "10.244.0.0/24"));
    }

    [SkippableFact]
    public void Other_devices_keep_their_effective_sysctls()
    {
        Set("ipv4/conf/all/rp_filter", "2");
        Set("ipv4/conf/all/send_redirects", "1");
        Set($"ipv4/conf/{Nic}/send_redirects", "0");
        Set($"ipv6/conf/{Nic}/disable_ipv6", "0");
        _host.Ip("-6", "route", "add", "default", "via", "fe80::1", "dev", Nic, "proto", "ra");

        Configure(s_request with
        {
            PodCidrs = [.. s_request.PodCidrs, Cidr.Parse("fd00:10:244::/64")], ClusterCidrs = [.. s_request.ClusterCidrs, Cidr.Parse("fd00:10:244::/48")],
        });

        Assert.Equal("0 0 0 0", string.Join(' ', new[] { "all", Gateway }.SelectMany(d => new[] { Read($"ipv4/conf/{d}/rp_filter"), Read($"ipv4/conf/{d}/send_redirects") })));
        Assert.Equal("2 1", $"{Read($"ipv4/conf/{Nic}/rp_filter")} {Read($"ipv4/conf/{Nic}/send_redirects")}");
        // A router that does not listen to others loses the default route that it has from one.
        Assert.Equal("1 2", $"{Read("ipv6/conf/all/forwarding")} {Read($"ipv6/conf/{Nic}/accept_ra")}");
    }

    [SkippableTheory]
    [InlineData("10.60.0.0/16", "10.60.7.10", "10.60.7.11", "10.60.8.0/24", "10.60.8.5")]
    [InlineData("fd00:60::/48", "fd00:60:0:7::a", "fd00:60:0:7::b", "fd00:60:0:8::/64", "fd00:60:0:8::5")]
    public void The_control_plane_and_other_nodes_are_never_routed_to_the_gateway(string pool, string server, string pod, string foreign, string peer)
    {
        Set($"ipv6/conf/{Nic}/disable_ipv6", "0");
        _host.Ip("route", "add", $"{new Cidr(IpAddress.Parse(server), 8)}", "dev", Nic);
        _host.Ip("route", "add", foreign, "dev", Nic);
        var request = s_request with
        {
            PodCidrs = [.. s_request.PodCidrs, Cidr.Parse("fd00:10:244::/64")], ClusterCidrs = [.. s_request.ClusterCidrs, Cidr.Parse(pool)],
        };
        Configure(request);
        Assert.Equal([Gateway, Gateway, Nic], DevicesFor(server, pod, peer));

        Configure(request with { ControlPlane = [IpAddress.Parse(server)], Vteps = [IpAddress.Parse(peer)] });
        Assert.Equal([Nic, Gateway, Nic, Nic], DevicesFor(server, pod, peer, $"{IpAddress.Parse(peer).Plus(1)}"));

        Configure(request with { Vteps = [IpAddress.Parse(pod)] });
        Assert.Equal([Gateway, Nic], DevicesFor(server, pod));

        IEnumerable<string> DevicesFor(params string[] addresses) => addresses.Select(a => _host.Ip("route", "get", a).Split(" dev ")[1].Split(' ')[0]);
    }

    [SkippableFact]
    public void Service_routes_and_rules_are_repaired_and_are_removed_together_with_their_UDP_connections()
    {
        var setup = new ServiceHostSetup(
            false, [new(PortRange.Udp, null, 30053, IpAddress.Parse("169.254.1.64"), 32_769)], [Cidr.Parse("10.96.0.0/12")], [], 0);
        var services = s_request with { ServiceCidrs = setup.ServiceCidrs, Features = [setup] };
        // The kernel tracks connections as soon as a rule needs it.
        Configure();
        Send();
        Assert.Contains("dst=198.51.100.1 ", Tracked(), StringComparison.Ordinal);
        Configure(services);
        // Else the sender would never get to the Service.
        Assert.Equal("", Tracked());
        Send();
        Assert.Contains("src=169.254.1.64 ", Tracked(), StringComparison.Ordinal);
        Assert.Empty(Configure(services).Changes);

        _host.Ip("route", "delete", "10.96.0.0/12");
        _host.Run("nft", "flush", "map", "inet", "fabric", "service_ports4");
        Assert.Equal([$"{Gateway}: route to 10.96.0.0/12 added", "nft table inet fabric replaced"], Configure(services).Changes.AsEnumerable());

        // As an agent does that does not know what an earlier one has done.
        using (var next = _entered.Run(() => new GatewayDevice(_netlink, Sysctl.Proc, _connections, isUserspace: false, beforeSysctlChange: null)))
            _entered.Run(() => next.Configure(services with { Features = [setup with { Mappings = null }] }));
        Assert.DoesNotContain("10.96.0.0/12", _host.Ip("route", "show"), StringComparison.Ordinal);
        Assert.DoesNotContain("169.254.1.0/24", _host.Ip("route", "show"), StringComparison.Ordinal);
        Assert.DoesNotContain("service", _host.Run("nft", "list", "table", "inet", "fabric"), StringComparison.Ordinal);
        Assert.Equal("", Tracked());

        void Send() => LabTraffic.Send(_outside, "x"u8.ToArray(), "198.51.100.1", 30053);
        string Tracked() => string.Join('\n', _host.Run("cat", "/proc/net/nf_conntrack").Split('\n').Where(l => l.Contains("dport=30053 ", StringComparison.Ordinal)));
    }

    [SkippableFact]
    public void The_gateway_routes_loopback_addresses_only_while_a_rule_keeps_pods_from_them()
    {
        var setup = new ServiceHostSetup(false, [], [], [], 0);
        foreach (var isOn in (bool[])[true, false])
        {
            Configure(s_request with { Features = [setup with { HasLocalhostPorts = isOn }] });
            Assert.Equal(isOn ? "1" : "0", Read($"ipv4/conf/{Gateway}/route_localnet"));
            Assert.Equal(isOn, _host.Run("nft", "list", "table", "inet", "fabric").Contains("ip daddr 127.0.0.0/8 drop", StringComparison.Ordinal));
        }
    }

    [SkippableFact]
    public void Without_kube_proxy_the_conntrack_table_is_sized_and_an_operators_values_stay()
    {
        const string Established = "netfilter/nf_conntrack_tcp_timeout_established", CloseWait = "netfilter/nf_conntrack_tcp_timeout_close_wait";
        var setup = new ServiceHostSetup(false, null, [], [], MinConntrackEntries: 1024);
        Configure(s_request with { Features = [setup] });
        var max = Read("netfilter/nf_conntrack_max");
        Assert.Equal("432000", Read(Established));
        Set(CloseWait, "120");

        Configure(s_request with { Features = [setup with { Mappings = [] }] });

        Assert.Equal(("86400", "120", max), (Read(Established), Read(CloseWait), Read("netfilter/nf_conntrack_max")));
    }

    [SkippableFact]
    public void A_small_conntrack_table_is_raised_with_its_buckets()
    {
        // Only the machine's first network namespace may size the table, and a test must not.
        var folder = Directory.CreateTempSubdirectory("fab-t-sysctl");
        try
        {
            var settings = folder.CreateSubdirectory("net/netfilter").FullName;
            File.WriteAllText(Path.Combine(settings, "nf_conntrack_max"), "65536");
            File.WriteAllText(Path.Combine(settings, "nf_conntrack_buckets"), "16384");
            var changes = System.Collections.Immutable.ImmutableArray.CreateBuilder<string>();

            new GatewaySysctls(_netlink, new Sysctl(folder.FullName), beforeChange: null).SizeConntrack(262_144, changes);

            Assert.Equal(["net.netfilter.nf_conntrack_max: 65536 → 262144", "net.netfilter.nf_conntrack_buckets: 16384 → 65536"], changes);
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    public void Dispose()
    {
        _device.Dispose();
        _connections.Dispose();
        _netlink.Dispose();
        _entered.Dispose();
        _outside.Dispose();
        _host.Dispose();
    }

    private GatewayResult Configure(GatewayRequest? request = null) => _entered.Run(() => _device.Configure(request ?? s_request));

    /// <summary>A pod as the plugin "bridge" attaches it: the bridge has the first address, and the pod the next one.</summary>
    private LabNamespace AddOthersPod()
    {
        var pod = LabNamespace.Create("others");
        _host.Ip("link", "add", "kbr0", "type", "bridge");
        SetUp(_host, "kbr0", "10.244.0.1/16");
        _host.Ip("link", "add", "fabt-p", "type", "veth", "peer", "name", "eth0", "netns", pod.Name);
        _host.Ip("link", "set", "fabt-p", "master", "kbr0", "up");
        SetUp(pod, "eth0", "10.244.0.2/16");
        pod.Ip("route", "add", "default", "via", "10.244.0.1");
        return pod;
    }

    private static void SetUp(LabNamespace at, string device, string address)
    {
        at.Ip("address", "add", address, "dev", device);
        at.Ip("link", "set", device, "up");
    }

    private void Set(string setting, string value) => _host.Run("sh", "-c", $"echo {value} > /proc/sys/net/{setting}");

    private string Read(string setting) => _host.Run("cat", $"/proc/sys/net/{setting}").Trim();
}
