using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Assigns and announces virtual IPs from pools (docs/guides/load-balancer.md). <c>VirtualIpsAgentFeature</c> declares the agent's part.</summary>
public static class VirtualIpsFeature
{
    public static IContribution[] ForJournals() => [new VirtualIpEvents(), PastAssignments.Unknown, new VirtualIpHistory()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new VirtualIpCommands(), new ServiceLbCheck()];
}
