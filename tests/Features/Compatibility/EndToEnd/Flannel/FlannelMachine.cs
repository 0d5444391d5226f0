using Fabric.Lab;
using Fabric.Messages;

namespace Fabric.EndToEnd;

/// <summary>A dual-stack flannel node without a container runtime, and one pod on it.</summary>
internal sealed class FlannelMachine : IDisposable
{
    private readonly FlannelNode _flannel;

    public FlannelMachine(LabNode node, IEnumerable<LabNode> peers)
    {
        _flannel = Describe(node);
        _flannel.Start([.. peers.Select(Describe)]);
        var (v4, v6, mtu) = (_flannel.PodCidrs[0], _flannel.PodCidrs[1], _flannel.Mtu);
        (Address, AddressV6) = ($"{v4.At(200)}", $"{v6.At(200)}");
        node.Namespace.Run("sh", "-ec", $"""
            ip link add cni0 mtu {mtu} up type bridge
            ip link add fabt-old mtu {mtu} master cni0 up type veth peer name eth0 mtu {mtu} netns {Pod.Name}
            ip address add {v4.At(1)}/24 dev cni0
            ip address add {v6.At(1)}/64 dev cni0 nodad
            """);
        Pod.Run("sh", "-ec", $"""
            ip link set eth0 up
            ip address add {Address}/24 dev eth0
            ip address add {AddressV6}/64 dev eth0 nodad
            ip route add default via {v4.At(1)}
            ip route add default via {v6.At(1)}
            """);
    }

    public LabNamespace Pod { get; } = LabNamespace.Create("old", ipv6: true);

    public string Address { get; }

    public string AddressV6 { get; }

    public static FlannelNode Describe(LabNode node) =>
        new(node, Cidr.Parse($"10.244.{100 + node.Index}.0/24"), Cidr.Parse($"fd00:244:0:{node.Index}::/64"));

    /// <summary>Removes the pod and the devices, as the migration guide does.</summary>
    public void Dispose()
    {
        foreach (var device in _flannel.PodCidrs.Select(FlannelNode.DeviceOf).Concat(["fabt-old", "cni0"]))
            _flannel.Node.Namespace.Ip("link", "delete", device);
        Pod.Dispose();
    }
}
