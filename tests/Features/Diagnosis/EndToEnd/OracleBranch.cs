using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>A network of its own behind a node: a link to a router that has the server's address. Its faults touch no other case.</summary>
internal sealed class OracleBranch : IDisposable
{
    private const string RouterDevice = "down0";

    private readonly LabNamespace _node;
    private readonly IPAddress _server;
    private readonly string _device, _nodeAddress, _router, _family;

    public OracleBranch(LabNamespace node, IPAddress server, int number)
    {
        var isV6 = server.AddressFamily == AddressFamily.InterNetworkV6;
        var (subnet, length) = isV6 ? ($"fd00:99:{number:x}::", "64 nodad") : ($"100.{64 + (number >> 8)}.{number & 0xff}.", "24");
        (_node, _server, _device, _nodeAddress, _router, _family) = (node, server, $"branch{number}", $"{subnet}1", $"{subnet}2", isV6 ? "-6" : "-4");
        Network = LabNamespace.Create("branch", ipv6: true);
        node.Ip("link", "add", _device, "type", "veth", "peer", "name", RouterDevice, "netns", Network.Name);
        Network.Run("sh", "-ec", $"""
            echo 1 > /proc/sys/net/ipv4/ip_forward; echo 1 > /proc/sys/net/ipv6/conf/all/forwarding
            ip address add {_router}/{length} dev {RouterDevice}; ip link set {RouterDevice} up; ip address add {server} dev lo
            """);
        // The last route keeps the packets from falling back to the underlay.
        node.Run("sh", "-ec", $"""
            echo 0 > /proc/sys/net/ipv6/conf/{_device}/disable_ipv6; ip address add {_nodeAddress}/{length} dev {_device}; ip link set {_device} up
            ip {_family} route add {server} via {_router} metric 100; ip {_family} route add blackhole {server} metric 200
            """);
    }

    public LabNamespace Network { get; }

    public void Break(FaultKind fault)
    {
        var (at, command) = fault switch
        {
            FaultKind.LinkDown => (Network, $"ip link set {RouterDevice} down"),
            FaultKind.AddressRemoved => (_node, $"ip {_family} address flush dev {_device} scope global; ip {_family} route flush {_server} metric 100"),
            FaultKind.RouteRemoved => (_node, $"ip {_family} route delete {_server} metric 100"),
            FaultKind.NeighborWrong => (_node, $"ip neighbour replace {_router} lladdr 02:00:00:00:00:99 dev {_device} nud permanent"),
            FaultKind.RouterLacksRoute => (Network, $"ip address delete {_server} dev lo"),
            _ => throw new ArgumentException($"{fault} is no fault of a branch", nameof(fault)),
        };
        at.Run("sh", "-ec", command);
    }

    public void Dispose()
    {
        _node.Run("sh", "-c", $"ip {_family} route flush {_server}; ip link delete {_device}");
        Network.Dispose();
    }
}
