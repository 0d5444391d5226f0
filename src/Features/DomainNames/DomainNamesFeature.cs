using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.DomainNames;

/// <summary>Learns the addresses of domain names from DNS answers (docs/guides/domain-names.md). <c>DomainNamesAgentFeature</c> has the agent's part.</summary>
public static class DomainNamesFeature
{
    public const FlowKind FlowKind = (FlowKind)9;

    /// <summary>The feature's admin route. The parameter <c>at</c> selects a past time, like <c>--at</c>.</summary>
    public const string Path = "/v1/domains";

    /// <summary>The condition of a NodeNetwork whose pods have rules with domain names.</summary>
    public const string Condition = "DomainNames";

    public static IContribution[] ForJournals() =>
        [new DnsEvents(), DnsState.Empty, new DnsLayout(), DnsHistory.Instance, new DnsFlowOwner(), new DnsTrace(), new ResolvedNames()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new DomainCommands()];
}
