using System.Collections.Immutable;
using Fabric.Entities;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>The bridges, ports and mirrors in a database, with names instead of references.</summary>
internal static class BridgeSnapshot
{
    public static ImmutableSortedDictionary<string, UserBridge> Of(OpenVSwitchView view)
    {
        var devices = view.Interfaces.Values.ToDictionary(i => i.Uuid, i => i.Name);
        var ports = view.Ports.Values.ToDictionary(p => p.Uuid, p => p.Name);
        return view.Bridges.Where(b => FilterBridge.ZoneOf(b.Value) is null).ToImmutableSortedDictionary(b => b.Key, b => new UserBridge(
            b.Key, b.Value.DatapathType == "netdev", [.. view.PortsOf(b.Key).SelectMany(DevicesOf)])
        {
            Ports = [.. view.PortsOf(b.Key).Select(p => new PortOnBridge(p.Name, p.Uuid, p.Vlans, p.ExternalIds, FaultOf(view, p.Name)))],
            Mirrors = [.. PortMirrors.ListMirrors(view, b.Value).Select(m => new MirrorOnBridge(m.Name, Names(m.Sources), Names(m.Destinations),
                m.Output is { } output ? NameOf(output) : null))],
        }, StringComparer.Ordinal);

        // The Port of a pod is named after its device, also if a filter bridge has that device.
        IEnumerable<string> DevicesOf(PortRow port) => port.ExternalIds.ContainsKey(ExternalIds.Node) ? [port.Name] : port.Interfaces.Select(i => devices[i]);

        string NameOf(Guid port) => ports.GetValueOrDefault(port, "another port");

        ImmutableSortedSet<string> Names(ImmutableArray<Guid> uuids) => [.. uuids.Select(NameOf)];
    }

    /// <summary>The error of a port's device; null if none is known.</summary>
    public static string? FaultOf(OpenVSwitchView view, string port) => view.Interfaces.GetValueOrDefault(port) switch
    {
        { Error: { Length: > 0 } error } => error,
        { HasVanished: true } => "its device is gone",
        _ => null,
    };
}
