using Fabric.Lab;

namespace Fabric.Demo;

/// <summary>The names of everything that the demo makes, and the files that it uses.</summary>
internal static class Places
{
    /// <summary>Begins the name of every network namespace of the demo.</summary>
    public const string Prefix = "fab-demo-";

    public const string NamespaceFolder = "/run/netns";

    public const string OvsSchema = "/usr/share/openvswitch/vswitch.ovsschema";

    public const string ReferencePlugins = "/usr/lib/cni";

    public const string BridgePlugin = ReferencePlugins + "/bridge";

    public const string HostLocalPlugin = ReferencePlugins + "/host-local";

    /// <summary>State, sockets and logs of all nodes, and the cluster's store.</summary>
    public static string Folder { get; } = Path.Combine(Path.GetTempPath(), "fab-demo");

    public static string LockFile => Folder + ".lock";

    public static string ClusterFile => Path.Combine(Folder, "cluster.db");

    /// <summary>Whether the programs are those that ship, which are compiled ahead of time.</summary>
    public static bool AreShipped => Binaries == LabCheckout.Out;

    public static string Binaries { get; } =
        Environment.GetEnvironmentVariable("LAB_PROGRAMS") is { } folder ? Path.Combine(LabCheckout.Root, folder) : LabCheckout.Out;

    public static string Agent => Path.Combine(Binaries, "fabric-node");

    public static string Plugin => Path.Combine(Binaries, "fabric-cni");

    public static string Cli => Path.Combine(Binaries, "fabric");

    /// <summary>The definitions of Fabric's custom resources.</summary>
    public static string Definitions => Path.Combine(LabCheckout.Root, "k8s", "base", "crds");

    /// <summary>The definitions of ovn4nfv's.</summary>
    public static string Ovn4nfvDefinitions => Path.Combine(LabCheckout.Root, "k8s", "ovn4nfv.yaml");
}
