using System.Globalization;
using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>A LAN outside of the cluster: a switch, to which an interface of each node leads with all VLANs, and machines.</summary>
public sealed class ProviderLan : IDisposable
{
    private const string Bridge = "lan";

    private readonly LabNamespace _room = LabNamespace.Create("lan");
    private readonly ScratchOvs _switch;
    private readonly List<LabNamespace> _machines = [];
    private int _ports;

    public ProviderLan()
    {
        _switch = ScratchOvs.Start(_room);
        _switch.AddBridge(Bridge, failMode: "standalone");
    }

    /// <summary>Gives the node an interface on the LAN.</summary>
    public void Connect(LabNode node, string nic) => Plug(node.Namespace, nic);

    /// <summary>A machine that knows nothing of tags.</summary>
    /// <param name="vlan">0: its frames have no tag on the LAN.</param>
    public LabNamespace AddMachine(int vlan, params ReadOnlySpan<string> addresses)
    {
        var machine = LabNamespace.Create("outside", ipv6: true);
        _machines.Add(machine);
        Plug(machine, "eth0", string.Create(CultureInfo.InvariantCulture, $"tag={vlan}"));
        foreach (var address in addresses)
            machine.Ip(["address", "add", address, "dev", "eth0", .. address.Contains(':', StringComparison.Ordinal) ? (string[])["nodad"] : []]);
        return machine;
    }

    public void Dispose()
    {
        _machines.ForEach(m => m.Dispose());
        _switch.Dispose();
        _room.Dispose();
    }

    private void Plug(LabNamespace target, string nic, params string[] settings)
    {
        var port = string.Create(CultureInfo.InvariantCulture, $"fabt-lan{++_ports}");
        _room.Ip("link", "add", port, "type", "veth", "peer", "name", nic, "netns", target.Name);
        _room.Ip("link", "set", port, "up");
        _switch.Datapath.PrepareSender(target, nic);
        target.Ip("link", "set", nic, "up");
        _switch.Vsctl("add-port", Bridge, port);
        if (settings.Length > 0)
            _switch.Vsctl(["set", "Port", port, .. settings]);
    }
}
