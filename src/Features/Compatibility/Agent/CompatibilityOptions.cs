using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Compatibility.Agent;

/// <summary>The agent's options for migrating from other network plugins.</summary>
/// <param name="BridgeResources">The Node resources that represent bridges; null if none are published.</param>
/// <param name="HasVSwitchPeers">Whether to reach the nodes that run k-vswitch.</param>
/// <param name="HasFlannelPeers">Whether to reach the nodes that run flannel.</param>
public sealed record CompatibilityOptions(BridgeResources? BridgeResources, bool HasVSwitchPeers, bool HasFlannelPeers)
{
    /// <summary>Whether the agent starts only after <c>fabric-node remove-cilium</c> has cleaned the node.</summary>
    public bool RemovesCilium { get; init; }

    public static OptionSpec[] Specs =>
    [
        new("bridge-marker", "on|off", "Publish each Open vSwitch bridge as a resource of the Node, like ovs-cni's marker.", "off")
            { IsForUninstall = true },
        new("bridge-marker-prefix", "NAME", "The prefix of those resources' names: NAME/BRIDGE.", BridgeResources.DefaultPrefix) { IsForUninstall = true },
        new("bridge-marker-capacity", "N", "The number of pod interfaces that each of those resources offers.", "1000"),
        new("k-vswitch-peers", "on|off", "Connect to the nodes that still run k-vswitch, using their VSwitchConfig objects.", "off"),
        new("flannel-peers", "on|off", "Connect to the nodes that still run flannel's VXLAN backend, using their Node annotations.", "off"),
        new("remove-cilium", "off|on|force", "Start only once Cilium is gone. The chart removes its leftovers first, and with force disconnects its pods.",
            "off"),
    ];

    internal static NodeOptions Read(NodeOptions options, OptionValues values)
    {
        var parsed = new CompatibilityOptions(ReadBridgeResources(values), values.IsOn("k-vswitch-peers"), values.IsOn("flannel-peers"))
        {
            RemovesCilium = values.OneOf("remove-cilium", "off", "on", "force") != "off",
        };
        return options.With(parsed) with { HasForeignPeers = parsed.HasVSwitchPeers || parsed.HasFlannelPeers, NeedsTunnelChecksums = parsed.HasFlannelPeers };
    }

    internal void Check(NodeOptions options, OptionValues values)
    {
        if (BridgeResources is not null)
            values.FailWithoutKubernetes(options, "bridge-marker", "publishing Node resources needs the Kubernetes API");
        if (HasVSwitchPeers)
            values.FailWithoutKubernetes(options, "k-vswitch-peers", "VSwitchConfigs need the Kubernetes API");
        if (HasFlannelPeers && options.PodCidrSource != PodCidr.SourceKubernetes)
            values.Fail("flannel-peers", "flannel's nodes route by Node.spec.podCIDRs; set --pod-cidr-source kubernetes");
        // The port must be set explicitly: it is fixed for the cluster's lifetime, and must not change when --flannel-peers is removed.
        if (HasFlannelPeers && (options.Overlay != OverlayKind.Vxlan || values.Raw.IsDefault("overlay-port")))
            values.Fail("flannel-peers", "set --overlay vxlan, and --overlay-port to flannel's port, which is 8472 by default");
    }

    private static BridgeResources? ReadBridgeResources(OptionValues values)
    {
        var (isOn, prefix) = (values.IsOn("bridge-marker"), values.Raw.Text("bridge-marker-prefix")!);
        if (BridgeResources.PrefixFault(prefix) is { } fault)
            values.Fail("bridge-marker-prefix", $"'{prefix}' {fault}");
        var capacity = values.Number("bridge-marker-capacity", 1, 1_000_000);
        return isOn ? new BridgeResources(prefix, capacity) : null;
    }
}

public static class CompatibilityOptionsAccess
{
    extension(NodeOptions options)
    {
        public CompatibilityOptions Compatibility => options.Get<CompatibilityOptions>();
    }
}
