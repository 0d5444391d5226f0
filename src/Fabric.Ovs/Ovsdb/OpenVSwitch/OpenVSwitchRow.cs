using System.Collections.Immutable;

namespace Fabric.Ovs.Ovsdb.OpenVSwitch;

/// <summary>
/// The one row of the table Open_vSwitch (ovs-vswitchd.conf.db(5)). Records that hold collections are equal only when
/// they come from the same <see cref="OpenVSwitchView"/>, because the collections compare by reference.
/// </summary>
/// <param name="Version"><c>ovs_version</c>; written by the start script, so it may be null.</param>
/// <param name="DatapathTypes"><c>datapath_types</c>: system, netdev; empty until it has started once.</param>
public sealed record OpenVSwitchRow(string? Version, ImmutableArray<string> DatapathTypes)
{
    internal const string Table = "Open_vSwitch";

    internal static readonly OvsdbMonitorTable Columns = new(
        Table,
        [
            "next_cfg", "cur_cfg", "ovs_version", "datapath_types", "bridges", "external_ids",
            "other_config",
        ]);

    internal static OpenVSwitchRow From(OvsdbRow row) => new(row["ovs_version"].Text, row["datapath_types"].ToTexts());
}
