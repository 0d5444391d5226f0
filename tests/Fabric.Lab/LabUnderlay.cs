using System.Globalization;
using System.Net;

namespace Fabric.Lab;

/// <summary>
/// The wire between nodes: a Linux bridge in a namespace of its own, 1500 bytes wide, IPv4 /24 and on request IPv6 /64.
/// </summary>
public sealed class LabUnderlay : IDisposable
{
    private const string Bridge = "fabt-wire";
    private const string Outside = "fabt-outside";
    private const string OutsidePort = "fabt-wireout";

    private readonly byte[] _network;
    private readonly bool _ipv6;
    private readonly LabUnderlay _first;
    private int _nodes;
    private bool _hasOutside;

    private LabUnderlay(LabNamespace network, byte[] prefix, bool ipv6, LabDatapath datapath, LabUnderlay? first)
    {
        _first = first ?? this;
        Datapath = datapath;
        Namespace = network;
        _network = prefix;
        _ipv6 = ipv6;
    }

    /// <summary>The namespace with the bridge; look here to see what travels between nodes.</summary>
    public LabNamespace Namespace { get; }

    /// <summary>The datapath of all nodes on this underlay.</summary>
    public LabDatapath Datapath { get; }

    /// <summary>The bridge device; capture on it to see all traffic between nodes.</summary>
    public static string Device => Bridge;

    /// <summary>
    /// Makes the wire. Nodes get .1, .2, … of the /24 <paramref name="network"/>, and with <paramref name="ipv6"/>
    /// also fd00:90::1, ::2, ….
    /// </summary>
    public static LabUnderlay Create(string network = "10.90.0.0", bool ipv6 = false, LabDatapath? datapath = null) =>
        Create(IPAddress.Parse(network).GetAddressBytes(), ipv6, datapath ?? LabDatapath.Default, null);

    /// <summary>A second wire for nodes of the same cluster, with the next /24 and fd00:90:0:1::/64. Nothing connects the two yet.</summary>
    public LabUnderlay AddRack() => Create([_network[0], _network[1], (byte)(_network[2] + 1)], _ipv6, Datapath, this);

    /// <summary>A node's port on its wire.</summary>
    public static string PortOf(int index) => string.Create(CultureInfo.InvariantCulture, $"fabt-wire{index}");

    private static LabUnderlay Create(byte[] network, bool ipv6, LabDatapath datapath, LabUnderlay? first)
    {
        var made = LabNamespace.Create("wire");
        try
        {
            made.Ip("link", "add", Bridge, "type", "bridge");
            made.Ip("link", "set", Bridge, "up");
            datapath.PrepareSender(made, Bridge);
            return new LabUnderlay(made, network, ipv6, datapath, first);
        }
        catch (LabException)
        {
            made.Dispose();
            throw;
        }
    }

    /// <summary>Cuts the node off the wire, as if its cable were pulled, or heals it.</summary>
    public void SetConnected(LabNode node, bool connected) =>
        Namespace.Ip("link", "set", PortOf(node.Index), connected ? "up" : "down");

    /// <summary>
    /// Lets processes outside of all namespaces of the lab reach the nodes, from an address of the wire's network. Nodes can reach them there
    /// too; what listens on loopback, only by a <see cref="LabRelay"/>.
    /// </summary>
    public void ConnectOutside(string address)
    {
        Namespace.Ip("link", "add", OutsidePort, "type", "veth", "peer", "name", Outside, "netns", $"{Environment.ProcessId}");
        _hasOutside = true;
        Namespace.Ip("link", "set", OutsidePort, "master", Bridge, "up");
        LabCommand.Run("ip", "address", "add", $"{address}/24", "dev", Outside);
        LabCommand.Run("ip", "link", "set", Outside, "up");
        Datapath.PrepareSender(LabNamespace.Current, Outside);
    }

    /// <summary>Makes a NIC of this process's namespace a port of the wire, so that the machines behind it are neighbors of the nodes.</summary>
    public void TakeNic(string nic)
    {
        LabCommand.Run("ip", "link", "set", nic, "netns", Namespace.Name);
        Namespace.Ip("link", "set", nic, "master", Bridge, "up");
    }

    /// <summary>Deletes the wire, with the way to it from outside. The nodes stay.</summary>
    public void Dispose()
    {
        // The kernel ends a namespace some time after its last socket, and the next lab needs the name and the route.
        if (_hasOutside)
            LabCommand.Run("ip", "link", "delete", Outside);
        _hasOutside = false;
        Namespace.Dispose();
    }

    internal int NextIndex() => Interlocked.Increment(ref _first._nodes);

    internal IPAddress AddressOf(int index) => new([_network[0], _network[1], _network[2], checked((byte)index)]);

    internal IPAddress? AddressV6Of(int index) =>
        _ipv6 ? IPAddress.Parse(string.Create(CultureInfo.InvariantCulture, $"fd00:90:0:{(_first == this ? 0 : 1)}::{index:x}")) : null;

    /// <summary>
    /// Makes a veth from the bridge into the node's namespace, where it is called <paramref name="nic"/>.
    /// </summary>
    internal void Connect(int index, LabNamespace node, string nic)
    {
        var port = PortOf(index);
        Namespace.Ip("link", "add", port, "type", "veth", "peer", "name", nic, "netns", node.Name);
        Namespace.Ip("link", "set", port, "master", Bridge, "up");
        node.Ip("link", "set", nic, "up");
    }
}
