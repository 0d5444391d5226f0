using Fabric.Entities;

namespace Fabric.Datapath.Pipeline;

/// <summary>The tables, priorities, register bits, marks, meters and zones that the core pipeline uses. Features can't use them.</summary>
public static class CoreReservations
{
    public const string Owner = "core";

    /// <summary>A port's bandwidth meter has the port's number as its id.</summary>
    public const uint LastPortMeter = 0x7fff;

    /// <summary>The packet mark bits of KUBE-MARK-MASQ and KUBE-MARK-DROP.</summary>
    private const uint KubeProxyBits = 0x4000 | 0x8000;

    public static Reservations All => CoreTables()
        .CookieKinds(Enum.GetValues<FlowKind>())
        .CorePriorities()
        .Bits(RegisterLayout.Source, RegisterLayout.FromNode, RegisterLayout.Translated, RegisterLayout.OutPort, RegisterLayout.Network,
            RegisterLayout.Zone, RegisterLayout.Scratch, RegisterLayout.IngressRule, RegisterLayout.EgressRule, RegisterLayout.SelectGroup)
        .Bits(ConntrackLayout.FromGateway, ConntrackLayout.IngressRule, ConntrackLayout.EgressRule)
        .PacketMarkBits(KubeProxyBits)
        .Range(NumberKind.Meter, 1, LastPortMeter)
        // The host or a network may have any zone, except the two for Services between these ranges: ServiceZone and MasqueradeZone.
        .Range(NumberKind.ConntrackZone, 0, NodeNetworks.DefaultZone)
        .Range(NumberKind.ConntrackZone, NodeNetworks.MasqueradeZone + 1, NodeNetworks.LastZone);

    private static Reservations CoreTables()
    {
        var reservations = new Reservations(Owner);
        foreach (var table in Enum.GetValues<PipelineTable>())
            reservations.Table(table);
        return reservations;
    }
}
