using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Routing.Agent;

/// <summary>Reaches peers without encapsulation where that works. A node in tunnel mode needs it too, to switch back from another mode.</summary>
public sealed class RoutingAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => RoutingOptions.Specs;

    public override CauseRule Causes => RoutingPlan.Causes;

    public override Reservations Reservations => new Reservations("Routing")
        .CookieKinds(RoutingFeature.FlowKind)
        .Tables(new RoutingLayout().Tables)
        .RoutingPriorities()
        .Bits(RoutingLayout.Direct, RoutingLayout.Oversize, RoutingLayout.Refragmented)
        .Numbers(NumberKind.PacketMark, RoutingLayout.DirectMark, RoutingLayout.OversizeMark)
        .Numbers(NumberKind.RoutingTable, DirectRoutes.NeighborTable, DirectRoutes.OversizeTable, DirectRoutes.BridgeTable)
        .Numbers(NumberKind.RoutingRule, DirectRoutes.NeighborPriority, DirectRoutes.OversizePriority, DirectRoutes.BridgePriority);

    public static IContribution[] ForAgent() => [.. RoutingFeature.ForJournals(), new RoutingAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.WithRoutingMode(RoutingOptions.Read(values));

    public override IFlowSource NewFlowSource(NodeOptions options) => new RoutingPlan();

    public override HostSetupFactory NewHostSetup(NodeOptions options) => RoutingHostSetup.CreateFactory();

    public override void AddServices(IServiceCollection services, NodeOptions options) => services
        .AddSingleton<PathProber>()
        .AddPart(s =>
        {
            var cluster = s.GetRequiredService<ClusterLink>();
            return s.Create<RoutingController>((Func<bool>)(() => cluster is { StoreFault: null, HasSynced: true } && !cluster.AbsentMembers.Any()));
        })
        .AddSingleton<RoutingStatus>().AddStatus<RoutingStatus>()
        .AddSingleton<IMetricSource>(s => s.GetRequiredService<RoutingStatus>());

    public override void AddHostServices(IServiceCollection services, NodeOptions options) => services.AddSingleton<IDirectNetwork, LinuxDirectNetwork>();

    public override HostCleanup CleanupOf(RawOptions options) => new() { Tables = [DirectIngress.Table], RemoveRoutes = DirectRoutes.Remove };
}
