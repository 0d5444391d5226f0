using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Services;

/// <summary>Replaces kube-proxy (docs/guides/services.md). <c>ServicesAgentFeature</c> declares what runs in the agent.</summary>
public static class ServicesFeature
{
    public const FlowKind FlowKind = (FlowKind)4;

    /// <summary>The feature's admin route. The parameter <c>at</c> selects a past time, like <c>--at</c>.</summary>
    public const string Path = "/v1/services";

    public static IContribution[] ForJournals() =>
    [
        new ServiceEvents(), ServiceState.Empty, new ServiceLayout(), ServiceHistory.Instance,
        new ServiceFlowOwner(), new ServiceGroupOwner(), new ServiceTrace(), new ServiceDifference(),
    ];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new ServiceCommands()];
}
