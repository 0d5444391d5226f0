using System.Net.Sockets;
using Fabric.Compatibility.Agent;
using Fabric.Lab;
using Fabric.Linux;
using Fabric.Messages;

namespace Fabric.Node.Tests;

/// <summary>Other plugins' leftovers and the removal of Cilium's, in a network namespace that also has other programs' devices, rules and files.</summary>
[Trait("Feature", "compatibility")]
public sealed class CiliumCleanupTests : IDisposable
{
    private const string Nic = "fabt-nic", Own = "198.51.100.1", OwnV6 = "fd00:51::1", PodDevice = "lxc0123456789ab";

    private static readonly Cidr[] s_clusterCidrs = [Cidr.Parse("10.0.0.0/16"), Cidr.Parse("fd00:10::/48")];

    private readonly LabNamespace _host;
    private readonly LabNamespace _outside;
    private readonly NetworkNamespace _entered;
    private readonly string _folder;
    private readonly HostDirectories _directories;

    public CiliumCleanupTests()
    {
        Skip.If((LabRequirements.Missing ?? LabBpf.Missing) is not null, LabRequirements.Missing ?? LabBpf.Missing);
        (_host, _outside) = (LabNamespace.Create("host", ipv6: true), LabNamespace.Create("outside", ipv6: true));
        _entered = NetworkNamespace.Open(_host.NetnsPath);
        _folder = Directory.CreateTempSubdirectory("fab-t").FullName;
        _directories = new HostDirectories(Folder("net.d"), Folder("bpf"), Folder("run"));
        LabCommand.Run("mount", "-t", "bpf", "bpf", Bpf);
        _host.Run("sh", "-ec", $"""
            ip link add {Nic} up type veth peer name eth0 netns {_outside.Name}
            ip address add {Own}/24 dev {Nic}; ip address add {OwnV6}/64 dev {Nic} nodad
            ip link add lxcbr0 type bridge; ip link add lxc-other type veth peer name my_cilium_0
            ip route add 10.0.77.0/24 via 198.51.100.2; ip route add 192.0.2.0/24 via 198.51.100.2 proto kernel
            ip route add default via 198.51.100.2 table 200; ip rule add priority 50 fwmark 0x1 lookup 200
            """);
        _outside.Run("sh", "-ec", "ip link set eth0 up; ip address add 198.51.100.2/24 dev eth0; ip address add fd00:51::2/64 dev eth0 nodad");
        LabBpf.PinMap($"{Bpf}/tc/globals/other_map");
        File.WriteAllText($"{_directories.CniConf}/10-flannel.conflist.cilium_bak", """{"plugins": [{"type": "flannel"}]}""");
        File.WriteAllText($"{Folder("run/cilium/cgroupv2")}/cgroup.procs", "");
    }

    private string Bpf => _directories.Bpf!;

    [SkippableTheory]
    [InlineData("nft")]
    [InlineData("legacy")]
    public void The_host_is_as_before_Cilium_and_a_second_run_finds_nothing(string backend)
    {
        AddOthersChains(backend);
        var before = Snapshot(backend);
        Install(backend, LabBpf.Drop);
        _host.Run("sh", "-ec", "ip route add 10.0.3.0/24 via 198.51.100.2 proto kernel; ip route add fd00:10:0:3::/64 via fd00:51::2 proto kernel");
        Assert.False(_outside.Pings(Own));

        var result = Clean();

        Assert.Null(result.Obstacle);
        Assert.Equal(20, result.Leftovers.Count(leftover => leftover.Kind == "iptables chain"));
        Assert.Equal(before, Snapshot(backend));
        _outside.MustPing(Own);
        _outside.MustPing(OwnV6);
        Assert.True(Clean() is { Leftovers: [], Obstacle: null });
    }

    [SkippableFact]
    public void A_removal_that_stops_after_any_step_keeps_the_host_reachable_and_is_finished_by_the_next()
    {
        AddOthersChains("nft");
        var before = Snapshot("nft");
        Install("nft", LabBpf.Continue);

        while (_entered.Run(RemoveOne))
            Assert.All([Own, OwnV6], address => Assert.StartsWith("local ", _host.Ip("route", "get", address), StringComparison.Ordinal));

        Assert.Equal(before, Snapshot("nft"));

        bool RemoveOne()
        {
            using var removal = new CiliumRemoval(_directories);
            var next = removal.Find(s_clusterCidrs).FirstOrDefault();
            next?.Remove();
            return next is not null;
        }
    }

    [SkippableFact]
    public void On_a_kernel_without_tcx_its_filters_are_removed_and_others_stay()
    {
        LabBpf.PinProgram($"{Bpf}/test/cil_from_netdev", LabBpf.Drop);
        LabBpf.PinProgram($"{Bpf}/test/monitor", LabBpf.Continue);
        _host.Run("sh", "-ec", $"""
            tc qdisc add dev {Nic} clsact
            for name in monitor cil_from_netdev; do tc filter add dev {Nic} ingress priority 1 bpf direct-action object-pinned {Bpf}/test/$name; done
            """);
        Assert.False(_outside.Pings(Own));

        Assert.Equal("tc filter", Assert.Single(Clean().Leftovers).Kind);

        _outside.MustPing(Own);
        Assert.Contains("monitor", _host.Run("tc", "filter", "show", "dev", Nic, "ingress"), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void An_operators_own_rule_for_the_local_table_is_not_overridden()
    {
        Install("nft", LabBpf.Continue);
        _host.Ip("rule", "add", "priority", "32765", "lookup", "local");

        Assert.Null(Clean().Obstacle);

        Assert.StartsWith("32765:", _host.Ip("-4", "rule", "show", "table", "local"), StringComparison.Ordinal);
        Assert.StartsWith("0:", _host.Ip("-6", "rule", "show", "table", "local"), StringComparison.Ordinal);
    }

    [SkippableFact]
    public void Nothing_is_removed_while_Cilium_is_in_use_or_pods_would_get_another_network()
    {
        Install("nft", LabBpf.Continue);
        _host.Ip("link", "add", PodDevice, "type", "veth", "peer", "name", "pod0", "netns", _outside.Name);
        var (pidFile, fallback) = ($"{_directories.Run}/cilium/cilium.pid", $"{_directories.CniConf}/87-podman.conflist");
        File.WriteAllText(pidFile, "1");
        File.WriteAllText(fallback, """{"plugins": [{"type": "bridge"}]}""");
        using (var agent = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified))
        {
            agent.Bind(new UnixDomainSocketEndPoint($"{_directories.Run}/cilium/cilium.sock"));
            agent.Listen();
            MustRefuse("Cilium's agent runs on this node", isForced: true);
        }
        MustRefuse("Cilium's agent may be starting", isForced: true);
        File.Delete(pidFile);
        MustRefuse("87-podman.conflist and no policies", isForced: true);
        File.Delete(fallback);
        MustRefuse("1 pod is still attached", isForced: false);

        var removed = Clean(isForced: true).Leftovers;

        Assert.InRange(removed.IndexOf(new("device", PodDevice)), 1, removed.Select(leftover => leftover.Kind).ToList().IndexOf("BPF link"));

        void MustRefuse(string reason, bool isForced)
        {
            var before = Snapshot("nft");
            Assert.Contains(reason, Clean(isForced).Obstacle, StringComparison.Ordinal);
            Assert.NotEmpty(Clean(isForced, CleanupMode.DryRun).Leftovers);
            Assert.Equal(before, Snapshot("nft"));
        }
    }

    [SkippableFact]
    public void Each_plugins_leftovers_are_listed_under_its_name()
    {
        OtherPlugin[] plugins = [new CiliumPlugin(), new CalicoPlugin(), new FlannelPlugin()];
        Assert.Equal(["", "", ""], plugins.Select(Summarize));
        Install("nft", LabBpf.Continue);
        File.WriteAllText($"{_directories.CniConf}/10-calico.conflist", """{"plugins": [{"type": "calico"}, {"type": "cilium-cni"}]}""");
        File.WriteAllText($"{_directories.CniConf}/20-damaged.conf", "[1, ");
        _host.Run("sh", "-ec", """
            ip link add vxlan.calico type vxlan id 4096 dstport 4789; ip route add blackhole fd00:10:0:9::/122 proto 80; iptables-nft -N cali-FORWARD
            ip link add cni0 up type bridge; ip address add 10.0.8.1/24 dev cni0; iptables-legacy -t nat -N FLANNEL-POSTRTG; nft add table ip flannel-ipv4
            """);

        Assert.Matches(@"^1 CNI configuration \(05-cilium.conflist\), \d+ routes \(.*\), 3 devices \(.*\), 2 BPF links \(.*fabt-nic/links/cil_from_netdev\), "
            + @"3 BPF maps .*, 4 routing rules .*, 20 iptables chains ", Summarize(plugins[0]));
        Assert.Equal("1 CNI configuration (10-calico.conflist), 1 route (blackhole fd00:10:0:9::/122), 1 device (vxlan.calico), "
            + "1 iptables chain (cali-FORWARD in ip filter)", Summarize(plugins[1]));
        Assert.Equal("1 route (10.0.8.0/24 dev cni0), 1 device (cni0), 1 nftables table (ip flannel-ipv4), "
            + "1 iptables chain (FLANNEL-POSTRTG in ip nat (legacy))", Summarize(plugins[2]));

        string Summarize(OtherPlugin plugin) => _entered.Run(() =>
        {
            using var scan = new LeftoverScan(_directories);
            return Leftover.Summarize(scan.Find(plugin, s_clusterCidrs));
        });
    }

    public void Dispose()
    {
        LabCommand.Run("umount", Bpf);
        Directory.Delete(_folder, recursive: true);
        _entered.Dispose();
        _host.Dispose();
        _outside.Dispose();
    }

    private string Folder(string name) => Directory.CreateDirectory(Path.Combine(_folder, name)).FullName;

    private void Install(string backend, int verdict)
    {
        var cilium = new LabCilium(_host);
        cilium.AddDevices();
        foreach (var (own, peer) in new[] { ("10.0.1.0/24", "10.0.2.0/24"), ("fd00:10:0:1::/64", "fd00:10:0:2::/64") })
        {
            cilium.AddRoutes(own, peer);
            cilium.AddChains(own, backend);
        }
        cilium.AddPins(Bpf, Nic, verdict);
        LabCilium.AddFiles(_directories.CniConf!, _directories.Run);
    }

    private void AddOthersChains(string backend) => _host.Run("sh", "-ec", $"""
        for program in iptables-{backend} ip6tables-{backend}; do for table in filter nat mangle raw; do
          $program -t $table -N KUBE-OTHER
          $program -t $table -A KUBE-OTHER -m mark --mark 0x4000 -j RETURN
          $program -t $table -A OUTPUT -m comment --comment "not CILIUM_OUTPUT" -j KUBE-OTHER
        done; done
        """);

    /// <summary>Without an API, the cleanup never leaves its thread.</summary>
    private CiliumCleanupResult Clean(bool isForced = false, CleanupMode mode = CleanupMode.Remove) => _entered.Run(() =>
        new CiliumCleanup(_directories, "node-a", [.. s_clusterCidrs], () => null) { IsForced = isForced }.RunAsync(mode, default).GetAwaiter().GetResult());

    private string Snapshot(string backend) => _host.Run("sh", "-ec", $"""
        ip -br link | cut -d' ' -f1
        for family in -4 -6; do ip -d $family rule; ip $family route show table all | grep -v 'fe80::\|ff00::'; done
        (iptables-{backend}-save; ip6tables-{backend}-save) 2>/dev/null | grep '^-A\|^:[A-Z_a-z-]* - ' | sort
        find {_folder} -mindepth 1 ! -name xtables.lock | sort
        """);
}
