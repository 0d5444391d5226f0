using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Egress;

/// <summary>Gives pods fixed source addresses (docs/guides/egress-ips.md). <c>EgressAgentFeature</c> declares the agent's part.</summary>
public static class EgressFeature
{
    public const FlowKind FlowKind = (FlowKind)6;

    public static IContribution[] ForJournals() => [new EgressEvents(), EgressState.Empty, new EgressLayout(), new EgressHistory(), new EgressTrace()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new EgressCommands()];
}
