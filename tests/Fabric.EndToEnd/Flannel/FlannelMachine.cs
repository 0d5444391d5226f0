using System.Net;
using System.Text.Json;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The kernel devices, routes and neighbors that flannel's dual-stack VXLAN backend sets up on a node, and one pod.</summary>
internal sealed class FlannelMachine : IDisposable
{
    private readonly LabNode _node;

    public FlannelMachine(LabNode node, IEnumerable<LabNode> peers)
    {
        _node = node;
        var (v4, v6) = PrefixesOf(node);
        (Address, AddressV6) = ($"{v4}200", $"{v6}200");
        node.Namespace.Run("sh", "-ec", $"""
            sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1 net.ipv6.conf.default.disable_ipv6=0 net.ipv6.conf.default.accept_dad=0
            ip link add flannel.1 address {MacOf(node, 4)} mtu 1430 type vxlan id 1 local {node.Address} dev {node.UnderlayDevice} dstport 8472 nolearning
            ip link add flannel-v6.1 address {MacOf(node, 6)} mtu 1430 type vxlan id 1 local {node.AddressV6} dev {node.UnderlayDevice} dstport 8472 nolearning
            ip link add cni0 mtu 1430 type bridge
            ip link add fabt-old mtu 1430 master cni0 type veth peer name eth0 mtu 1430 netns {Pod.Name}
            for device in flannel.1 flannel-v6.1 cni0 fabt-old; do ip link set $device up; done
            ip address add {v4}0/32 dev flannel.1
            ip address add {v6}/128 dev flannel-v6.1 nodad
            ip address add {v4}1/24 dev cni0
            ip address add {v6}1/64 dev cni0 nodad
            """);
        Pod.Run("sh", "-ec", $"""
            ip link set eth0 up
            ip address add {Address}/24 dev eth0
            ip address add {AddressV6}/64 dev eth0 nodad
            ip route add default via {v4}1
            ip route add default via {v6}1
            """);
        foreach (var peer in peers)
        {
            (v4, v6) = PrefixesOf(peer);
            AddPeer("flannel.1", $"{v4}0", 24, MacOf(peer, 4), peer.Address);
            AddPeer("flannel-v6.1", v6, 64, MacOf(peer, 6), peer.AddressV6!);
        }
    }

    public LabNamespace Pod { get; } = LabNamespace.Create("old", ipv6: true);

    public string Address { get; }

    public string AddressV6 { get; }

    public static string[] PodCidrsOf(LabNode node) => [$"{PrefixesOf(node).V4}0/24", $"{PrefixesOf(node).V6}/64"];

    /// <summary>A merge patch with the annotations that flannel gives the node's Node object.</summary>
    public static byte[] AnnotationsOf(LabNode node) => JsonSerializer.SerializeToUtf8Bytes(new
    {
        metadata = new
        {
            annotations = new Dictionary<string, string>
            {
                ["backend-type"] = "vxlan",
                ["kube-subnet-manager"] = "true",
                ["backend-data"] = $$"""{"VNI":1,"VtepMAC":"{{MacOf(node, 4)}}"}""",
                ["backend-v6-data"] = $$"""{"VNI":1,"VtepMAC":"{{MacOf(node, 6)}}"}""",
                ["public-ip"] = $"{node.Address}",
                ["public-ipv6"] = $"{node.AddressV6}",
            }.ToDictionary(a => $"flannel.alpha.coreos.com/{a.Key}", a => a.Value),
        },
    });

    /// <summary>Removes the pod and the devices, as the migration guide does.</summary>
    public void Dispose()
    {
        foreach (var device in (string[])["fabt-old", "flannel.1", "flannel-v6.1", "cni0"])
            _node.Namespace.Ip("link", "delete", device);
        Pod.Dispose();
    }

    private static (string V4, string V6) PrefixesOf(LabNode node) => ($"10.244.{100 + node.Index}.", $"fd00:244:0:{node.Index}::");

    private static string MacOf(LabNode node, int family) => $"02:f1:00:00:0{family}:{node.Index:x2}";

    private void AddPeer(string device, string network, int length, string mac, IPAddress vtep) => _node.Namespace.Run("sh", "-ec", $"""
        ip neighbor add {network} lladdr {mac} dev {device} nud permanent
        bridge fdb add {mac} dev {device} dst {vtep} self permanent
        ip route add {network}/{length} via {network} dev {device} onlink
        """);
}
