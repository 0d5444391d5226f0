using System.Net;
using System.Net.Sockets;

namespace Fabric.Lab;

/// <summary>Imitates what Cilium 1.17 with its Helm defaults has on a node. Its devices carry no packets between nodes.</summary>
/// <remarks>The IPv4 part follows a listing from a real node, with fewer rules and maps. The IPv6 part follows Cilium's source.</remarks>
public sealed class LabCilium(LabNamespace host)
{
    public const string Conflist = """{"cniVersion": "0.3.1", "name": "cilium", "plugins": [{"type": "cilium-cni"}]}""";

    private static readonly (string Table, string Hook, string Chain, string Rule)[] s_chains =
    [
        ("mangle", "PREROUTING", "CILIUM_PRE_mangle", "! -o lo -m socket --transparent -j MARK --set-xmark 0x200/0xffffffff"),
        ("mangle", "POSTROUTING", "CILIUM_POST_mangle", ""),
        ("raw", "PREROUTING", "CILIUM_PRE_raw", "-m mark --mark 0x200/0xf00 -j CT --notrack"),
        ("raw", "OUTPUT", "CILIUM_OUTPUT_raw", "-o lxc+ -m mark --mark 0x800/0xe00 -j CT --notrack"),
        ("filter", "INPUT", "CILIUM_INPUT", "-m mark --mark 0x200/0xf00 -j ACCEPT"),
        ("filter", "FORWARD", "CILIUM_FORWARD", "-o cilium_host -j ACCEPT"),
        ("filter", "OUTPUT", "CILIUM_OUTPUT", "-m mark ! --mark 0xe00/0xf00 -j MARK --set-xmark 0xc00/0xf00"),
        ("nat", "PREROUTING", "CILIUM_PRE_nat", ""),
        ("nat", "OUTPUT", "CILIUM_OUTPUT_nat", ""),
        ("nat", "POSTROUTING", "CILIUM_POST_nat", "-s PODS ! -d PODS ! -o cilium_+ -j MASQUERADE"),
    ];

    /// <summary>The address with a given last byte in a pod CIDR.</summary>
    public static string AddressIn(string podCidr, byte last)
    {
        var bytes = IPNetwork.Parse(podCidr).BaseAddress.GetAddressBytes();
        bytes[^1] = last;
        return $"{new IPAddress(bytes)}";
    }

    public void AddDevices() => host.Run("sh", "-ec", """
        ip link add cilium_host type veth peer name cilium_net
        ip link add cilium_vxlan type vxlan external dstport 8472
        for device in cilium_host cilium_net cilium_vxlan; do
          sysctl -qw "net.ipv6.conf.$device.disable_ipv6=0" "net.ipv6.conf.$device.accept_dad=0"
          ip link set "$device" arp off up
        done
        """);

    /// <summary>Adds the address, routes and routing rules of one IP family.</summary>
    public void AddRoutes(string podCidr, params IEnumerable<string> peerCidrs)
    {
        var (ip, router) = (IsV6(podCidr) ? "ip -6" : "ip -4", AddressIn(podCidr, 92));
        var routes = peerCidrs.Prepend(podCidr)
            .Select(cidr => $"{ip} route add {cidr} {(IsV6(podCidr) ? "" : $"via {router}")} dev cilium_host proto kernel");
        host.Run("sh", "-ec", $"""
            {ip} address add {router} dev cilium_host
            {ip} route replace {router} dev cilium_host proto kernel
            {string.Join('\n', routes)}
            {ip} route add local default dev lo table 2004 proto kernel
            {ip} rule add priority 9 fwmark 0x200/0xf00 lookup 2004 protocol kernel
            {ip} rule add priority 100 lookup local protocol kernel
            {ip} rule delete priority 0
            """);
    }

    /// <param name="backend">nft or legacy.</param>
    public void AddChains(string podCidr, string backend)
    {
        var tables = from chain in s_chains
                     let rule = chain.Rule.Length == 0 ? "" : $"-A {chain.Chain} {chain.Rule.Replace("PODS", podCidr, StringComparison.Ordinal)}\n"
                     let feeder = $"-I {chain.Hook} -m comment --comment \"cilium-feeder: {chain.Chain}\" -j {chain.Chain}\n"
                     select $"*{chain.Table}\n:{chain.Chain} - [0:0]\n{rule}{feeder}COMMIT\n";
        host.Run("sh", "-ec", $"{(IsV6(podCidr) ? "ip6tables" : "iptables")}-{backend}-restore --noflush <<'END'\n{string.Concat(tables)}END");
    }

    /// <param name="bpf">A mounted BPF file system.</param>
    /// <param name="verdict">What the program on the NIC does with each packet.</param>
    public void AddPins(string bpf, string nic, int verdict)
    {
        LabBpf.PinLink($"{bpf}/cilium/devices/{nic}/links/cil_from_netdev", host, nic, verdict);
        LabBpf.PinLink($"{bpf}/cilium/devices/cilium_host/links/cil_to_host", host, "cilium_host", LabBpf.Continue);
        foreach (var map in (string[])["cilium_ct4_global", "cilium_ipcache", "cilium_lxc"])
            LabBpf.PinMap($"{bpf}/tc/globals/{map}");
    }

    public static void AddFiles(string cniConf, string run)
    {
        File.WriteAllText(Path.Combine(Directory.CreateDirectory(cniConf).FullName, "05-cilium.conflist"), Conflist);
        File.WriteAllText(Path.Combine(Directory.CreateDirectory($"{run}/cilium/state").FullName, "nodes.json"), "[]");
        File.WriteAllText(Path.Combine(Directory.CreateDirectory($"{run}/cilium/deleteQueue").FullName, "lockfile"), "");
    }

    private static bool IsV6(string cidr) => IPNetwork.Parse(cidr).BaseAddress.AddressFamily == AddressFamily.InterNetworkV6;
}
