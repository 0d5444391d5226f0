using System.Net.Sockets;
using Fabric.Bgp;
using Fabric.Bgp.Agent;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Node.Tests.Bgp;

/// <summary>What a router gets from a node's speaker. The router is BIRD, at the other end of one link.</summary>
[Trait("Feature", "bgp")]
public sealed class SpeakerTests : IDisposable
{
    private const string Pods4 = "10.244.1.0/24", Pods6 = "fd00:244:0:1::/64", Link = "fabt-link";
    private const string Peer = "address: 10.90.0.254, peerASN: 64512, localASN: 65001", Session = "local as 64512; neighbor 10.90.0.1 as 65001;";

    private static readonly TimeSpan Long = TimeSpan.FromMinutes(1);

    private readonly Stack<IDisposable> _made = [];
    private readonly BgpWorld _world = new BgpWorld().Advertise("all", "advertise: [PodCIDR, LoadBalancerIP]");
    private LabNamespace _node = null!, _far = null!;
    private LabBird _router = null!;
    private LabFrr _frr = null!;
    private FrrSpeaker _speaker = null!;
    private BgpPlan _applied = BgpPlan.None;

    [SkippableTheory]
    [Trait("Tier", "all")]
    [InlineData("address: 10.90.0.254, peerASN: 4200000001, localASN: 4200000002", "local as 4200000001; neighbor 10.90.0.1 as 4200000002;", Pods4)]
    [InlineData("address: 'fd00:90::fe', localASN: 65001", "local as 64512; neighbor fd00:90::1 as 65001;", Pods6)]
    [InlineData("address: 10.90.0.254, peerASN: 65001, localASN: 65001", "local as 65001; neighbor 10.90.0.1 as 65001; direct;", Pods4)]
    [InlineData(Peer + ", port: 1790", "local port 1790 as 64512; neighbor 10.90.0.1 as 65001;", Pods4)]
    [InlineData(Peer + ", families: [IPv4, IPv6]", Session, Pods6)]
    [InlineData(Peer + ", passwordSecret: {name: bgp}", Session + "password \"secret\";", Pods4)]
    [InlineData("address: 10.99.0.1, ebgpMultihop: 3, localASN: 65001", "local 10.99.0.1 as 64512; neighbor 10.90.0.1 as 65001; multihop;", Pods4)]
    [InlineData("address: 'fd00:90::fe', families: [IPv4], localASN: 65001", "local as 64512; neighbor fd00:90::1 as 65001;", Pods4)]
    [InlineData($"interface: {Link}, localASN: 65001", $"local as 64512; neighbor fe80::1 as 65001; interface \"{Link}\";", Pods4)]
    [InlineData($"interface: {Link}, localASN: 65001", $"local as 64512; neighbor fe80::1 as 65001; interface \"{Link}\";", Pods6)]
    public async Task Each_kind_of_session_carries_routes(string peer, string session, string prefix)
    {
        Start(LabBird.Session("node", session, channel: "import all; export none; extended next hop on;")
            + $"protocol radv {{ interface \"{Link}\" {{ max ra interval 4; default lifetime 0; }}; }}");

        await ApplyAsync(_world.Peer("tor", peer));

        _router.AwaitPaths(prefix, ["node"], Long);
        await AwaitSessionAsync(s => s.IsEstablished);
    }

    [SkippableTheory]
    [Trait("Tier", "all")]
    [InlineData("address: 'fd00:90::fe', families: [IPv4], localASN: 65001")]
    [InlineData($"interface: {Link}, localASN: 65001")]
    public async Task A_host_takes_no_route_and_no_address_from_router_advertisements_also_after_a_restart(string peer)
    {
        Start(LabBird.Session("node", "local as 64512; neighbor fd00:90::1 as 65001;", channel: "import all; export none; extended next hop on;"));
        _far.Run("sysctl", "-w", $"net.ipv6.conf.{Link}.accept_ra=2", $"net.ipv6.conf.{Link}.autoconf=1");
        _world.HostAddresses = [new(Link, IpAddress.Parse("fd00:90::1"), Cidr.Parse("fd00:90::/64"), IsVirtual: false)];

        await ApplyAsync(_world.Peer("tor", peer));
        MustIgnoreAdvertisementAfter(0);
        _frr.Stop();
        var received = Received();
        _frr.Start();
        MustIgnoreAdvertisementAfter(received);
        Assert.DoesNotMatch("vtysh has failed|No such command", _frr.Log);

        void MustIgnoreAdvertisementAfter(int count)
        {
            LabWait.Until(() => Received() > count, "a router advertisement arrives", Long);
            Assert.DoesNotMatch("default|expires", _far.Ip("-6", "route", "show"));
            Assert.DoesNotContain("dynamic", _far.Ip("-6", "address", "show"), StringComparison.Ordinal);
        }

        int Received() => int.Parse(
            _far.Run("grep", "Icmp6InRouterAdvertisements", "/proc/net/snmp6").Split('\t')[^1], System.Globalization.CultureInfo.InvariantCulture);
    }

    [SkippableFact]
    public async Task Routes_change_although_the_configuration_file_can_t_be_written()
    {
        Start(LabBird.Session("node", Session));
        await ApplyAsync(_world.Peer("tor", Peer));
        var file = Path.Combine(_frr.Folder, "bgpd.conf");
        File.Delete(file);
        Directory.CreateDirectory(file);

        var faults = await _speaker.ApplyAsync(_world.Service(1).Plan(), _applied.Exports, isAudit: false, default);

        Assert.StartsWith("FRR's configuration can't be saved", Assert.Single(faults), StringComparison.Ordinal);
        _router.AwaitPaths("192.0.2.1/32", ["node"], Long);
    }

    [SkippableFact]
    public async Task Changes_of_routes_and_other_peers_leave_a_session_and_its_other_routes_alone()
    {
        Start(LabBird.Session("node", Session));
        await ApplyAsync(_world.Peer("tor", Peer).Service(1));
        _router.AwaitPaths("192.0.2.1/32", ["node"], Long);

        await ApplyAsync(_world.Service(2).Peer("other", "address: 10.90.0.253, localASN: 65001")
            .Advertise("more", "advertise: [LoadBalancerIP], communities: [no-export, '1:2:3'], asPathPrepend: 2"));
        string[] attributes = ["BGP.as_path: 65001 65001 65001\n", "BGP.community: (65535,65281)\n", "BGP.large_community: (1, 2, 3)\n"];
        foreach (var prefix in (string[])["192.0.2.1/32", "192.0.2.2/32"])
            LabWait.Until(() => attributes.All(_router.Paths(prefix).GetValueOrDefault("node", "").Contains), $"{prefix} has the attributes", Long);
        await ApplyAsync(_world.Service(2, endpointAt: null));
        _router.AwaitPaths("192.0.2.2/32", [], Long);

        Assert.Equal((1, 1), (_router.Starts("node"), _router.Withdrawals("node")));
    }

    /// <summary>So a restarted agent, and each audit, sends no command.</summary>
    [SkippableFact]
    public async Task What_FRR_prints_equals_what_it_was_told()
    {
        Start("");
        await ApplyAsync(_world.Service(1).Peer("link", $"interface: {Link}, localASN: 65001")
            .Peer("tor", Peer + ", bfd: {}, gracefulRestart: {}, passwordSecret: {name: bgp}, receive: [{prefix: 0.0.0.0/0, maxLength: 24}]"));

        await MustNeedNoChangeAsync();
        _frr.Stop();
        _frr.Start();
        await MustNeedNoChangeAsync();
        // The reconciler would retry.
        await Assert.ThrowsAsync<BgpSpeakerException>(() => _speaker.ReadSessionsAsync(_applied.Neighbors, default));
        await ApplyAsync(new BgpWorld());
        await MustNeedNoChangeAsync();

        async Task MustNeedNoChangeAsync()
        {
            using var bgpd = new VtyConnection(Path.Combine(_frr.Folder, "bgpd.vty"), TimeProvider.System);
            Assert.Empty(FrrChanges.Compute(FrrState.Parse(await bgpd.ShowAsync("show running-config", default)), new FrrConfiguration(_applied, [])));
        }
    }

    [SkippableFact]
    public async Task Only_accepted_routes_are_learned_and_none_is_passed_on()
    {
        string[] offered = ["198.51.100.0/24", "198.51.100.128/25", "198.51.100.7/32", "203.0.113.0/24", "10.244.9.0/24"];
        Start($"protocol static {{ ipv4; {string.Concat(offered.Select(prefix => $"route {prefix} blackhole; "))} }}\n"
            + LabBird.Session("node", Session, "ipv4", "import all; export where source = RTS_STATIC;"));
        await ApplyAsync(_world.Peer("tor", Peer));
        _router.AwaitPaths(Pods4, ["node"], Long);
        Assert.Empty(Learned());

        await ApplyAsync(_world.Peer("tor", Peer + ", receive: [{prefix: 198.51.100.0/24, maxLength: 25}, {prefix: 10.0.0.0/8, maxLength: 24}]"));

        await AwaitSessionAsync(s => s.Learned.Select(prefix => $"{prefix}").SequenceEqual(offered[..2]));
        LabWait.Until(() => Learned().SequenceEqual(offered[..2]), "the kernel has the routes", Long);
        Assert.DoesNotContain("node", _router.Paths(offered[0]).Keys);
        Assert.Equal(1, _router.Starts("node"));

        IEnumerable<string> Learned() => _node.Ip("route", "show", "proto", "bgp").Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(line => line.Split(' ')[0]);
    }

    [SkippableTheory]
    [InlineData("local as 64999; neighbor 10.90.0.1 as 65001;", "Bad Peer AS")]
    [InlineData(Session + "password \"other\";", "the router does not answer: check its address, port and password")]
    public async Task A_session_that_stays_down_says_why(string session, string reason)
    {
        Start(LabBird.Session("node", session));

        await ApplyAsync(_world.Peer("tor", Peer));

        await AwaitSessionAsync(s => s.Reason?.Contains(reason, StringComparison.Ordinal) == true);
    }

    [SkippableFact]
    public async Task The_host_s_own_daemon_redistributes_the_kernel_table()
    {
        Connect(LabBird.Session("node", Session));
        _node.Run("sh", "-ec", "ip link add fabric-gw up type veth peer name fabt-other; ip link set fabt-other up");
        Keep(new LabBird(_node, "10.90.0.1", """
            ipv4 table fabric4;
            protocol kernel { learn; scan time 1; kernel table 179; ipv4 { table fabric4; import all; }; }
            protocol bgp { local as 65001; neighbor 10.90.0.254 as 64512; connect delay time 1; ipv4 { table fabric4; import none; export all; }; }
            """));
        _world.Options = _world.Options.With(new BgpOptions(BgpSpeakerKind.Kernel, "", 179));
        using var inside = NetworkNamespace.Open(_node.NetnsPath);

        foreach (var endpointAt in (string?[])["node-b", null])
        {
            // A new speaker each time, as after a restart of the agent.
            using var speaker = new KernelTableSpeaker(179);
            Assert.Empty(await inside.Run(() => speaker.ApplyAsync(_world.Service(1, endpointAt).Plan(), [], isAudit: false, default)));
            _router.AwaitPaths("192.0.2.1/32", endpointAt is null ? [] : ["node"], Long);
            _router.AwaitPaths(Pods4, ["node"], Long);
        }
        Assert.StartsWith(Pods6, _node.Ip("-6", "route", "show", "table", "179"), StringComparison.Ordinal);
    }

    public void Dispose()
    {
        while (_made.TryPop(out var thing))
            thing.Dispose();
    }

    private T Keep<T>(T thing)
        where T : IDisposable
    {
        _made.Push(thing);
        return thing;
    }

    private void Connect(string protocols)
    {
        Skip.If(LabFrr.Missing is not null, LabFrr.Missing);
        (_node, _far) = (Keep(LabNamespace.Create("node", ipv6: true)), Keep(LabNamespace.Create("router", ipv6: true)));
        _node.Ip("link", "add", Link, "type", "veth", "peer", "name", Link, "netns", _far.Name);
        foreach (var (end, host) in ((LabNamespace, int)[])[(_node, 1), (_far, 254)])
        {
            end.Run("sh", "-ec", $"""
                ip link set {Link} addrgenmode none up
                ip address add 10.90.0.{host}/24 dev {Link}
                for prefix in fd00:90 fe80; do ip address add $prefix::{host:x}/64 dev {Link} nodad; done
                """);
        }
        // As a source the kernel prefers the newest address, which SLAAC may add at any time.
        _node.Ip("address", "add", "fd00:90::2/64", "dev", Link, "nodad");
        _far.Ip("address", "add", "10.99.0.1/32", "dev", "lo");
        _node.Ip("route", "add", "default", "via", "10.90.0.254");
        _router = Keep(new LabBird(_far, "10.90.0.254", protocols));
    }

    private void Start(string protocols)
    {
        Connect(protocols);
        // fabric-frr shuts the sessions down on a node where no bridge listens.
        using var inside = NetworkNamespace.Open(_node.NetnsPath);
        var bridge = Keep(inside.Run(() => new Socket(AddressFamily.Unix, SocketType.Stream, default)));
        bridge.Bind(new UnixDomainSocketEndPoint("\0br-fabric.mgmt"));
        _frr = Keep(new LabFrr(_node));
        _speaker = Keep(new FrrSpeaker(_frr.Folder, TimeProvider.System));
    }

    private async Task ApplyAsync(BgpWorld world)
    {
        var (plan, former) = (world.Plan(), _applied.Exports);
        Assert.Empty(await _speaker.ApplyAsync(plan, former, isAudit: false, default));
        _applied = plan;
    }

    private async Task AwaitSessionAsync(Func<BgpSession, bool> condition)
    {
        BgpSession? last = null;
        try
        {
            await LabWait.UntilAsync(async () => condition(last = (await _speaker.ReadSessionsAsync(_applied.Neighbors, default))[0]), "the session is as expected", Long);
        }
        catch (LabException)
        {
            Assert.Fail($"the session is {last?.State} ({last?.Reason}) with {last?.LearnedCount} routes\n{_frr.Log}\n{_router.Log}");
        }
    }
}
