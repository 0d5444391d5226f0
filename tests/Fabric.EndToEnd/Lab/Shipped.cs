using Fabric.Lab;

namespace Fabric.EndToEnd;

/// <summary>The tests run the very files that ship.</summary>
internal static class Shipped
{
    public static string Agent { get; } = Path.Combine(LabCheckout.Out, "fabric-node");

    /// <summary>The agent of an earlier release, where a shard or <c>make upgrade</c> has built it; null elsewhere.</summary>
    public static string? ReleasedAgent { get; } = Environment.GetEnvironmentVariable("RELEASED_AGENT");

    public static string Plugin { get; } = Path.Combine(LabCheckout.Out, "fabric-cni");

    public static string Tool { get; } = Path.Combine(LabCheckout.Out, "fabric");

    public static string HistoryServer { get; } = Path.Combine(LabCheckout.Out, "fabric-history");

    public static string AgentImage { get; } = Path.Combine(LabCheckout.Out, "fabric-image.tar");

    public static string OvsImage { get; } = Path.Combine(LabCheckout.Out, "fabric-ovs-image.tar");

    public static string FrrImage { get; } = Path.Combine(LabCheckout.Out, "fabric-frr-image.tar");

    /// <summary>The newest Debian package; null if none has been built.</summary>
    public static string? Package { get; } =
        Directory.Exists(LabCheckout.Out) ? Directory.GetFiles(LabCheckout.Out, "fabric-node_*.deb").MaxBy(File.GetLastWriteTimeUtc) : null;
}
