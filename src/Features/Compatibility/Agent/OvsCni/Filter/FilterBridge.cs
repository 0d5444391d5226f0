using System.Collections.Immutable;
using System.Globalization;
using Fabric.Datapath.Drivers;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Ovs.Ovsdb;
using Fabric.Ovs.Ovsdb.OpenVSwitch;

namespace Fabric.Compatibility.Agent;

/// <summary>The OVSDB rows of the bridge that enforces policies between a pod's device and its Port on a user-managed bridge.</summary>
/// <remarks>
/// The Port keeps its row, and with it its name, VLANs and mirrors. Only its Interface is replaced: by a patch to this bridge, or while it
/// is mirrored by one of the <see cref="FilterLinks"/>. The bridge has no LOCAL port.
/// </remarks>
internal sealed class FilterBridge(InterfaceName device)
{
    /// <summary>The key of the bridge's conntrack zone in its external_ids. Only filter bridges have it.</summary>
    public const string ZoneId = "fabric.cni.dev/filter-zone";

    private const string FailClosed = "secure";

    /// <summary>Leaves room for a suffix in the 15 bytes of a device's name.</summary>
    private const int MaxStemLength = 13;

    public string Name { get; } = $"{device}-filter";

    /// <summary>The Interface of the pod's Port on the user's bridge.</summary>
    public string UserEnd { get; } = $"{StemOf(device)}-u";

    /// <summary>The other end of <see cref="UserEnd"/>, which is the side <see cref="FilterSide.Network"/>.</summary>
    public string NetworkPort { get; } = $"{StemOf(device)}-f";

    /// <summary>The Port with the pod's device, which is the side <see cref="FilterSide.Pod"/>.</summary>
    public string PodPort { get; } = $"{device}-pod";

    public string[] RowNames => [Name, UserEnd, NetworkPort, PodPort];

    /// <returns>Null if the bridge is no filter bridge.</returns>
    public static ushort? ZoneOf(BridgeRow bridge) =>
        ushort.TryParse(bridge.ExternalIds.GetValueOrDefault(ZoneId), CultureInfo.InvariantCulture, out var zone) ? zone : null;

    /// <summary>Whether every frame between the device and its Port passes the bridge's flows.</summary>
    public bool IsIntact(OpenVSwitchView view, BridgeRow userBridge, bool isMirrored)
    {
        if (!view.Bridges.TryGetValue(Name, out var bridge) || bridge.FailMode != FailClosed || ZoneOf(bridge) is null)
            return false;
        var hasDatapath = bridge.DatapathType == userBridge.DatapathType;
        var hasOnlyItsPorts = view.PortsOf(Name).Select(p => p.Name).SequenceEqual([NetworkPort, PodPort]);
        return hasDatapath && hasOnlyItsPorts
            && InterfaceOf(PodPort, device.Value) is not null
            && InterfaceOf(NetworkPort, NetworkPort) is { } inner && LeadsTo(inner, UserEnd) && inner.OfPortRequest == FilterSide.Network.Port
            && InterfaceOf(device.Value, UserEnd) is { } outer && LeadsTo(outer, NetworkPort);

        InterfaceRow? InterfaceOf(string port, string name) =>
            view.Interfaces.GetValueOrDefault(name) is { } row && view.Ports.GetValueOrDefault(port)?.Interfaces is [var only] && only == row.Uuid ? row : null;

        bool LeadsTo(InterfaceRow row, string peer) => isMirrored ? row.Type.Length == 0 : row.Type == "patch" && row.Options.GetValueOrDefault("peer") == peer;
    }

    /// <summary>The Interface for the pod's Port on the user's bridge.</summary>
    public PortSpec UserEndSpec(bool isMirrored) => EndSpec(UserEnd, NetworkPort, isMirrored);

    /// <summary>Appends the operations that create the bridge around the device's Interface row.</summary>
    /// <param name="ids">The external_ids that name the node and the attachment.</param>
    public OvsdbTransaction Insert(
        OvsdbTransaction transaction, OvsdbAtom deviceRow, BridgeRow userBridge, bool isMirrored, ushort zone, ImmutableSortedDictionary<string, string> ids)
    {
        var network = EndSpec(NetworkPort, UserEnd, isMirrored) with { OfPortRequest = (int)FilterSide.Network.Port };
        var columns = OvsdbRow.Empty.With("name", Name).With("datapath_type", userBridge.DatapathType).With("fail_mode", FailClosed)
            .With("external_ids", OvsdbValue.TextMap(ids.Add(ExternalIds.Owner, Name).Add(ZoneId, zone.ToString(CultureInfo.InvariantCulture))));
        return transaction
            .Insert("Interface", network.InterfaceColumns, out var networkRow)
            .Insert("Port", network.PortColumns.With("interfaces", networkRow), out var networkPort)
            .Insert("Port", new PortSpec(PodPort).PortColumns.With("interfaces", deviceRow), out var podPort)
            .Insert("Bridge", columns.With("ports", OvsdbValue.Set(networkPort, podPort)), out var bridge)
            .With(new OvsdbOperation.Mutate("Open_vSwitch", [], [new("bridges", OvsdbMutator.Insert, bridge)]));
    }

    /// <summary>The lowest zone that is not in <paramref name="taken"/>.</summary>
    /// <exception cref="SwitchException">All are.</exception>
    public static ushort FreeZone(IReadOnlySet<ushort> taken)
    {
        for (var zone = FilterLayout.FirstZone; zone <= FilterLayout.LastZone; zone++)
        {
            if (!taken.Contains((ushort)zone))
                return (ushort)zone;
        }
        throw new SwitchException("add a filter bridge", $"all {taken.Count} conntrack zones for interfaces with policies are in use", isTransient: false);
    }

    private static string StemOf(InterfaceName device) => device.Value[Math.Max(0, device.Value.Length - MaxStemLength)..];

    private static PortSpec EndSpec(string name, string peer, bool isMirrored) =>
        isMirrored ? new(name) : new(name) { Type = "patch", Options = ImmutableSortedDictionary<string, string>.Empty.Add("peer", peer) };
}
