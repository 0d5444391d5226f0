using System.Collections.Immutable;

namespace Fabric.Ovs.Ovsdb.OpenVSwitch;

/// <summary>A row of the table Port (ovs-vswitchd.conf.db(5)). A Port belongs to a Bridge, and contains Interfaces.</summary>
/// <param name="Uuid">The row.</param>
/// <param name="Name">Unique among ports.</param>
/// <param name="Interfaces">The interfaces' rows: one, unless the port is a bond.</param>
/// <param name="Vlans">The Port's VLAN configuration.</param>
/// <param name="ExternalIds"><c>external_ids</c></param>
public sealed record PortRow(
    Guid Uuid,
    string Name,
    ImmutableArray<Guid> Interfaces,
    PortVlans Vlans,
    ImmutableSortedDictionary<string, string> ExternalIds)
{
    /// <summary><c>tag</c>: the VLAN of an access port; null for none.</summary>
    public long? Tag => Vlans.Tag;

    internal const string Table = "Port";

    internal static readonly OvsdbMonitorTable Columns = new(
        Table, ["name", "interfaces", .. PortVlans.Columns, "external_ids", "other_config"]);

    internal static PortRow From(Guid uuid, OvsdbRow row) => new(
        uuid,
        row["name"].Text ?? "",
        row["interfaces"].ToUuids(),
        PortVlans.From(row),
        row["external_ids"].ToTextMap());
}
