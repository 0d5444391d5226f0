using Fabric.Agent.Options;

namespace Fabric.Bgp.Agent;

/// <summary>The agent's BGP options.</summary>
/// <param name="FrrDirectory">Where FRR has its sockets and configuration.</param>
/// <param name="KernelTable">The routing table that the host's own daemon reads.</param>
public sealed record BgpOptions(BgpSpeakerKind Speaker, string FrrDirectory, int KernelTable)
{
    public static OptionSpec[] Specs =>
    [
        new("bgp", "off|frr|kernel",
            "What advertises the routes of BGPAdvertisements: Fabric's FRR, or the host's routing daemon, which reads a kernel table.", "off"),
        new("bgp-dir", "DIR", "With --bgp frr, the directory of FRR's sockets.", "/run/fabric/frr") { IsForUninstall = true },
        new("bgp-table", "N", "With --bgp kernel, the routing table that gets the routes, 1–252.", "179"),
    ];

    internal static BgpOptions Read(OptionValues values) => new(Enum.Parse<BgpSpeakerKind>(values.OneOf("bgp", "off", "frr", "kernel"), ignoreCase: true),
        values.AbsolutePath("bgp-dir"), values.Number("bgp-table", 1, 252));
}

public enum BgpSpeakerKind
{
    Off,
    Frr,
    Kernel,
}

public static class BgpOptionsAccess
{
    extension(NodeOptions options)
    {
        public BgpOptions Bgp => options.Get<BgpOptions>();
    }
}
