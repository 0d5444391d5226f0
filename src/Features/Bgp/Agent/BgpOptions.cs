namespace Fabric.Agent.Options;

/// <param name="FrrDirectory">Where FRR has its sockets and configuration.</param>
/// <param name="KernelTable">The routing table that the host's own daemon reads.</param>
public sealed record BgpOptions(BgpSpeakerKind Speaker, string FrrDirectory, int KernelTable)
{
    public static BgpOptions Off { get; } = new(BgpSpeakerKind.Off, "", 0);
}

public enum BgpSpeakerKind
{
    Off,
    Frr,
    Kernel,
}
