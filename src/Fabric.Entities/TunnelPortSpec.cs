using System.Collections.Immutable;
using System.Globalization;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The settings of the bridge's tunnel port in OVSDB's Interface table.</summary>
public static class TunnelPortSpec
{
    public static string TypeOf(BridgeEvent.BridgeConfigured bridge) => bridge.Overlay switch
    {
        OverlayKind.Geneve => "geneve",
        OverlayKind.Gre => IsKernelGre(bridge) && bridge.Vteps.All(v => v.IsV6) ? "ip6gre" : "gre",
        _ => "vxlan",
    };

    /// <summary>The node's VTEP addresses that the port can use. The kernel has a GRE device for each IP family, so one port carries one family.</summary>
    public static ImmutableArray<IpAddress> EndpointsOf(BridgeEvent.BridgeConfigured bridge) =>
        IsKernelGre(bridge) && bridge.Vteps.Any(v => !v.IsV6) ? [.. bridge.Vteps.Where(v => !v.IsV6)] : bridge.Vteps;

    /// <summary>The port's options. They let the flows set each packet's peer and VNI.</summary>
    public static ImmutableSortedDictionary<string, string> OptionsOf(BridgeEvent.BridgeConfigured bridge)
    {
        var options = ImmutableSortedDictionary<string, string>.Empty.Add("remote_ip", "flow").Add("key", "flow");
        if (bridge.SetsTunnelSource)
            options = options.Add("local_ip", "flow");
        if (bridge.HasTunnelChecksums)
            options = options.Add("csum", "true");
        // The outer packet would inherit the inner one's mark, and the host would masquerade or route it by that.
        if (DatapathTypes.IsKernel(bridge.DatapathType))
            options = options.Add("egress_pkt_mark", "0");
        // A node may learn a smaller path MTU for a peer, as from its own datagram to a node port there. Pods' fragments would then be lost for minutes.
        if (DatapathTypes.IsKernel(bridge.DatapathType))
            options = options.Add("df_default", "false");
        return bridge.Overlay == OverlayKind.Gre
            ? options
            : options.Add("dst_port", bridge.OverlayPort.ToString(CultureInfo.InvariantCulture));
    }

    private static bool IsKernelGre(BridgeEvent.BridgeConfigured bridge) => bridge.Overlay == OverlayKind.Gre && DatapathTypes.IsKernel(bridge.DatapathType);
}
