using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools;

/// <summary>Pod address pools and fixed addresses (docs/guides/ip-pools.md). <c>IpPoolsAgentFeature</c> declares the agent's part.</summary>
public static class IpPoolsFeature
{
    public const FlowKind FlowKind = (FlowKind)10;

    public static IContribution[] ForJournals() => [new IpPoolEvents(), IpPoolState.Empty, new IpPoolHistory()];
}
