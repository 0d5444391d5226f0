namespace Fabric.Ovs.Ovsdb.OpenVSwitch;

/// <summary>A Port's VLAN configuration (ovs-vswitchd.conf.db(5), Port, "VLAN Configuration").</summary>
/// <param name="Mode"><c>vlan_mode</c>; if null, it is inferred from tag and trunks.</param>
/// <param name="Tag"><c>tag</c>: the VLAN of an access port or tunnel, or the native VLAN; null for none.</param>
/// <param name="Trunks"><c>trunks</c>: the VLANs of a trunk port, integers; empty for all.</param>
/// <param name="CustomerVlans"><c>cvlans</c>: the inner VLANs of a dot1q-tunnel port, integers; empty for all.</param>
public sealed record PortVlans(string? Mode, long? Tag, OvsdbValue Trunks, OvsdbValue CustomerVlans)
{
    /// <summary>A trunk for all VLANs, which is Open vSwitch's default.</summary>
    public static PortVlans All { get; } = new(null, null, OvsdbValue.EmptySet, OvsdbValue.EmptySet);

    internal static readonly string[] Columns = ["vlan_mode", "tag", "trunks", "cvlans"];

    /// <summary>The columns with their values.</summary>
    public OvsdbRow ToRow() => OvsdbRow.Empty
        .With("vlan_mode", Mode is { } mode ? mode : OvsdbValue.EmptySet)
        .With("tag", Tag is { } tag ? tag : OvsdbValue.EmptySet)
        .With("trunks", Trunks)
        .With("cvlans", CustomerVlans);

    internal static PortVlans From(OvsdbRow row) => new(row["vlan_mode"].Text, row["tag"].Number, row["trunks"], row["cvlans"]);
}
