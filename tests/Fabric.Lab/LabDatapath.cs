using Fabric.Linux.Netlink;

namespace Fabric.Lab;

/// <summary>The Open vSwitch datapath that a lab's bridges use.</summary>
public sealed class LabDatapath
{
    /// <summary>Not <c>FABRIC_…</c>: agents inherit it, and refuse such variables unless they are options.</summary>
    private const string Variable = "LAB_DATAPATH";

    private static readonly Lazy<LabDatapath> s_default = new(Choose);

    private LabDatapath(string name, string type) => (Name, Type) = (name, type);

    public static LabDatapath Kernel { get; } = new("kernel", "system");

    public static LabDatapath Userspace { get; } = new("userspace", "netdev");

    /// <summary>The one that LAB_DATAPATH names; else the kernel's if it has one.</summary>
    public static LabDatapath Default => s_default.Value;

    /// <summary><c>kernel</c> or <c>userspace</c>.</summary>
    public string Name { get; }

    /// <summary>A bridge's <c>datapath_type</c>, and the agent's <c>--datapath-type</c>.</summary>
    public string Type { get; }

    public bool IsKernel => this == Kernel;

    /// <summary>
    /// Prepares a virtual device whose frames will cross this datapath. Such a device leaves checksums to its receiver, and the userspace
    /// datapath forwards them unfinished. The kernel datapath needs no change.
    /// </summary>
    public void PrepareSender(LabNamespace network, string device)
    {
        if (!IsKernel)
            network.Run("ethtool", "-K", device, "tx", "off");
    }

    private static LabDatapath Choose() => Environment.GetEnvironmentVariable(Variable) switch
    {
        null or "" => IsInKernel() ? Kernel : Userspace,
        "kernel" => IsInKernel() ? Kernel : throw new LabException($"{Variable}=kernel", 0, "this kernel lacks Open vSwitch's datapath"),
        "userspace" => Userspace,
        var other => throw new LabException($"{Variable}={other}", 0, "the value must be kernel or userspace"),
    };

    private static bool IsInKernel() => GenericNetlink.HasFamily("ovs_datapath");
}
