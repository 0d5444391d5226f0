using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Routing;

/// <summary>Reaches other nodes' pods without encapsulation (docs/guides/routing.md). <c>RoutingAgentFeature</c> declares the agent's part.</summary>
public static class RoutingFeature
{
    public const FlowKind FlowKind = (FlowKind)7;

    /// <summary>The feature's condition type in the NodeNetwork.</summary>
    public const string Condition = "DirectRouting";

    public static IContribution[] ForJournals() =>
        [new RoutingEvents(), RoutingState.Empty, new RoutingLayout(), new RoutingHistory(), new DirectHops(), new RoutingMeshDetails()];

    public static IContribution[] ForCommandLine() => [.. ForJournals(), new RoutingCommands()];
}

internal sealed class RoutingEvents : FeatureEvents
{
    public override string StreamKind => RoutingChanged.StreamKind;

    public override void AddNodeEvents(EventCatalog.Builder events) => events.AddObserved("routing-changed/1", RoutingJson.Default.RoutingChanged);
}
