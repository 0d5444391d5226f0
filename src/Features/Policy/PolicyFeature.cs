using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>Enforces network policies (docs/guides/network-policies.md). <c>PolicyAgentFeature</c> declares the agent's part.</summary>
public static class PolicyFeature
{
    public const FlowKind FlowKind = (FlowKind)5;

    /// <summary>The format level with <see cref="SetExceptions"/>.</summary>
    public const int ExceptionLevel = 6;

    public static IContribution[] ForJournals() => [new PolicyEvents(), PolicyState.Empty, new PolicyLayout(), new PolicyHistory(), new PolicyTrace()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new PolicyCommands()];
}
