namespace Fabric.Capture;

/// <summary>The limits of a capture. The command checks them first, and each agent enforces them itself.</summary>
internal static class CaptureLimits
{
    public const long DefaultBytes = 100L << 20, MinBytes = 64 << 10, MaxBytes = 10L << 30;

    /// <summary>Each node costs one kubectl process on the user's machine.</summary>
    public const int MaxNodes = 50;

    /// <summary>In a cluster of up to this size, all nodes take part from the start, so that a new pod's first packets are captured on any of them.</summary>
    public const int MaxStandbyNodes = 10;

    public const int MaxCapturesPerNode = 4;

    /// <summary>Each interface may hold 2 MiB in the kernel while the user's connection is slow.</summary>
    public const int MaxInterfacesPerNode = 256;

    /// <summary>The most that is kept of a packet, as in tcpdump. It exceeds the MTU, because the kernel merges segments.</summary>
    public const int MaxPacketBytes = 262_144;

    public static readonly TimeSpan DefaultDuration = TimeSpan.FromMinutes(1), MaxDuration = TimeSpan.FromHours(24);

    /// <summary>An agent ends a capture whose command has been silent for this long, as after a lost network connection.</summary>
    public static readonly TimeSpan ClientTimeout = TimeSpan.FromSeconds(30);

    /// <summary>Allows for several lost heartbeats within <see cref="ClientTimeout"/>.</summary>
    public static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(5);
}
