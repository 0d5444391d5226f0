using Fabric.Messages;

namespace Fabric.Bgp;

/// <summary>Advertises pod CIDRs and virtual IPs to routers (docs/guides/bgp.md). <c>BgpAgentFeature</c> declares the agent's part.</summary>
public static class BgpFeature
{
    /// <summary>Of the NodeNetwork.</summary>
    public const string Condition = "BGPEstablished";

    /// <summary>Its route on the admin socket. It takes <c>at</c>: a past moment, as <c>--at</c> of the command does.</summary>
    public const string Path = "/v1/bgp";

    public static IContribution[] ForJournals() => [new BgpEvents(), BgpState.Empty, new BgpHistory()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new BgpCommands(), new BgpColumns(), new MetalLbBgpConverter()];
}
