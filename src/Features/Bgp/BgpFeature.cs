using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>Advertises pod CIDRs and virtual IPs to routers (docs/guides/bgp.md). <c>BgpAgentFeature</c> declares what runs in the agent.</summary>
public static class BgpFeature
{
    /// <summary>The feature's condition type in each node's NodeNetwork object.</summary>
    public const string Condition = "BGPEstablished";

    /// <summary>The feature's admin route. The parameter <c>at</c> selects a past time, like <c>--at</c>.</summary>
    public const string Path = "/v1/bgp";

    /// <summary>A label with a converted BGPPeer's name, because advertisements select peers only by label.</summary>
    public const string PeerNameLabel = "fabric.cni.dev/peer";

    public static IContribution[] ForJournals() => [new BgpEvents(), BgpState.Empty, new BgpHistory()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new BgpCommands(), new BgpColumns(), new MetalLbBgpConverter()];
}
