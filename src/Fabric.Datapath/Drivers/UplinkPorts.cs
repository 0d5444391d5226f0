using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Linux.Route;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Datapath.Drivers;

/// <summary>Manages uplinks: host interfaces that connect Fabric's bridge to hosts outside the cluster. Lives on the event loop.</summary>
/// <param name="database">Null while Open vSwitch does not answer.</param>
/// <param name="bridge">Fabric's own bridge.</param>
public sealed class UplinkPorts(Func<OpenVSwitchDatabase?> database, string bridge)
{
    /// <summary>The first OpenFlow port number after those of the bridge's own ports.</summary>
    private const int FirstOfPort = 3;

    /// <summary>The existing uplinks and their port numbers.</summary>
    /// <exception cref="SwitchException">Open vSwitch does not answer.</exception>
    public ImmutableSortedDictionary<InterfaceName, OfPort> Read()
    {
        var view = Database().View;
        return view.PortsOf(bridge).Where(p => p.ExternalIds.ContainsKey(ExternalIds.Uplink)).Select(p => view.Interfaces.GetValueOrDefault(p.Name))
            .OfType<InterfaceRow>().Where(i => i.OfPort is > 0)
            .ToImmutableSortedDictionary(i => new InterfaceName(i.Name), i => new OfPort((ushort)i.OfPort!.Value));
    }

    public static bool Exists(InterfaceName name)
    {
        using var netlink = RouteNetlink.Open();
        return netlink.FindLink(name.Value) is not null;
    }

    /// <summary>A node address on the interface, which becomes unreachable once the interface is a bridge port; null if there is none.</summary>
    public static IpAddress? AddressOf(InterfaceName name)
    {
        using var netlink = RouteNetlink.Open();
        return netlink.FindLink(name.Value) is { } link
            && netlink.ListAddresses(link.Index).FirstOrDefault(a => !a.Address.IsIPv6LinkLocal && !ManagedAddress.IsVirtualIp(a)) is { } nodeAddress
            ? IpAddress.From(nodeAddress.Address)
            : null;
    }

    /// <summary>Why the interface can't be a port of the bridge, or can't stay one; null if it can. Nothing is changed.</summary>
    /// <exception cref="SwitchException">Open vSwitch does not answer.</exception>
    public string? Validate(InterfaceName name)
    {
        if (AddressOf(name) is { } address)
        {
            return $"{name} has the node's own address {address}, which would become unreachable: use a VLAN interface on it; or move the address to a Linux "
                + $"bridge that has {name} and one end of a veth pair, and use the pair's other end";
        }
        if (Read().ContainsKey(name))
            return null;
        var view = Database().View;
        using var netlink = RouteNetlink.Open();
        if (netlink.FindLink(name.Value) is not { } link)
            return $"there is no interface {name}";
        if (view.Bridges.Keys.FirstOrDefault(b => view.PortsOf(b).Any(p => p.Name == name.Value)) is { } other)
            return $"{name} is a port of the Open vSwitch bridge {other}: remove it first (ovs-vsctl del-port {other} {name})";
        return link.MasterIndex == 0 ? null
            : $"{name} belongs to {netlink.FindLink(link.MasterIndex)?.Name}: remove it first (ip link set {name} nomaster)";
    }

    /// <summary>Makes the interface a port of the bridge.</summary>
    /// <param name="reservedPorts">OpenFlow port numbers that flows still refer to.</param>
    /// <exception cref="SwitchException">Open vSwitch rejected the change or is unavailable.</exception>
    public async Task AddAsync(InterfaceName name, IEnumerable<OfPort> reservedPorts, CancellationToken cancellationToken)
    {
        using (var netlink = RouteNetlink.Open())
        {
            if (netlink.FindLink(name.Value) is { IsUp: false } link)
                netlink.ChangeLink(link.Index, new LinkChange { Up = true });
        }
        await ChangeAsync($"add {name} to {bridge}", async db =>
        {
            var view = db.View;
            var used = view.PortsOf(bridge).Select(p => view.Interfaces.GetValueOrDefault(p.Name)?.OfPort)
                .Concat(reservedPorts.Select(t => (long?)t.Value)).ToHashSet();
            var number = Enumerable.Range(FirstOfPort, Bridge.FirstPodOfPort - FirstOfPort).FirstOrDefault(n => !used.Contains(n));
            if (number == 0)
                throw new SwitchException($"add {name} to {bridge}", "all OpenFlow port numbers reserved for uplinks are in use", isTransient: false);
            var ids = ImmutableSortedDictionary<string, string>.Empty.Add(ExternalIds.Owner, bridge).Add(ExternalIds.Uplink, "true");
            await db.AddPortsAsync(bridge,
                [new PortSpec(name.Value) { OfPortRequest = number, PortExternalIds = ids, InterfaceExternalIds = ids }], cancellationToken);
            await db.WaitForOfportAsync(name.Value, cancellationToken);
        });
    }

    /// <summary>Removes the interface from the bridge.</summary>
    /// <exception cref="SwitchException">Open vSwitch rejected the change or is unavailable.</exception>
    public Task RemoveAsync(InterfaceName name, CancellationToken cancellationToken) =>
        ChangeAsync($"remove {name} from {bridge}", db => db.RemovePortsAsync(bridge, [name.Value], cancellationToken));

    private OpenVSwitchDatabase Database() =>
        database() ?? throw new SwitchException("read the bridge's ports", "Open vSwitch does not answer", isTransient: true);

    private async Task ChangeAsync(string operation, Func<OpenVSwitchDatabase, Task> change)
    {
        try
        {
            await change(Database());
        }
        catch (OvsdbException e)
        {
            throw new SwitchException(operation, e.Message, e.IsTransient || e.IsOutcomeUnknown, e);
        }
    }
}
