using System.Net;
using System.Text.Json;
using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>What flanneld's VXLAN backend sets up for a node: kernel devices, routes, neighbors and annotations.</summary>
internal sealed class FlannelNode(LabNode node, params IReadOnlyList<Cidr> podCidrs)
{
    public LabNode Node => node;

    public IReadOnlyList<Cidr> PodCidrs => podCidrs;

    public int Mtu => podCidrs.Any(cidr => cidr.IsV6) ? 1430 : 1450;

    /// <summary>A merge patch for the Node object.</summary>
    public byte[] Annotations
    {
        get
        {
            var annotations = new Dictionary<string, string> { ["backend-type"] = "vxlan", ["kube-subnet-manager"] = "true" };
            foreach (var cidr in podCidrs)
            {
                annotations[cidr.IsV6 ? "backend-v6-data" : "backend-data"] = $$"""{"VNI":1,"VtepMAC":"{{MacOf(cidr)}}"}""";
                annotations[cidr.IsV6 ? "public-ipv6" : "public-ip"] = $"{VtepOf(cidr)}";
            }
            return JsonSerializer.SerializeToUtf8Bytes(
                new { metadata = new { annotations = annotations.ToDictionary(a => $"flannel.alpha.coreos.com/{a.Key}", a => a.Value) } });
        }
    }

    public static string DeviceOf(Cidr cidr) => cidr.IsV6 ? "flannel-v6.1" : "flannel.1";

    public void Start(IReadOnlyList<FlannelNode> peers)
    {
        node.Namespace.Run("sysctl", "-qw",
            "net.ipv4.ip_forward=1", "net.ipv6.conf.all.forwarding=1", "net.ipv6.conf.default.disable_ipv6=0", "net.ipv6.conf.default.accept_dad=0");
        foreach (var cidr in podCidrs)
        {
            var device = DeviceOf(cidr);
            node.Namespace.Run("sh", "-ec", $"""
                ip link add {device} address {MacOf(cidr)} mtu {Mtu} up type vxlan id 1 local {VtepOf(cidr)} dev {node.UnderlayDevice} dstport 8472 nolearning
                ip address add {cidr.Network} dev {device}
                """);
            foreach (var peer in peers)
            {
                var theirs = peer.PodCidrs.Single(other => other.IsV6 == cidr.IsV6);
                node.Namespace.Run("sh", "-ec", $"""
                    ip neighbor add {theirs.Network} lladdr {peer.MacOf(theirs)} dev {device} nud permanent
                    bridge fdb add {peer.MacOf(theirs)} dev {device} dst {peer.VtepOf(theirs)} self permanent
                    ip route add {theirs} via {theirs.Network} dev {device} onlink
                    """);
            }
        }
    }

    private IPAddress VtepOf(Cidr cidr) => cidr.IsV6 ? node.AddressV6! : node.Address;

    private string MacOf(Cidr cidr) => $"02:f1:00:00:0{(cidr.IsV6 ? 6 : 4)}:{node.Index:x2}";
}
