using System.Collections.Immutable;

namespace Fabric.Ovs.Ovsdb.OpenVSwitch;

/// <summary>A row of the table Mirror (ovs-vswitchd.conf.db(5)), which configures port mirroring.</summary>
/// <param name="Uuid">The row.</param>
/// <param name="Name">Not necessarily unique.</param>
/// <param name="Sources"><c>select_src_port</c>: ports whose arriving packets are copied.</param>
/// <param name="Destinations"><c>select_dst_port</c>: ports whose departing packets are copied.</param>
/// <param name="Output"><c>output_port</c>: the port that gets the copies; null for none.</param>
/// <param name="ExternalIds"><c>external_ids</c></param>
public sealed record MirrorRow(
    Guid Uuid,
    string Name,
    ImmutableArray<Guid> Sources,
    ImmutableArray<Guid> Destinations,
    Guid? Output,
    ImmutableSortedDictionary<string, string> ExternalIds)
{
    internal const string Table = "Mirror";

    internal static readonly OvsdbMonitorTable Columns = new(
        Table, ["name", "select_src_port", "select_dst_port", "output_port", "external_ids", "select_all"]);

    /// <summary><c>select_all</c>: the packets of all ports are copied.</summary>
    public bool SelectsAll { get; init; }

    /// <summary>Whether it neither selects nor outputs anything.</summary>
    public bool IsEmpty => Sources.IsEmpty && Destinations.IsEmpty && Output is null;

    internal static MirrorRow From(Guid uuid, OvsdbRow row) => new(
        uuid,
        row["name"].Text ?? "",
        row["select_src_port"].ToUuids(),
        row["select_dst_port"].ToUuids(),
        row["output_port"].Uuid,
        row["external_ids"].ToTextMap())
    {
        SelectsAll = row["select_all"].Truth == true,
    };
}
