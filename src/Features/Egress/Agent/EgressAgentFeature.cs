using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Linux.Nftables;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Egress.Agent;

/// <summary>Sends the packets of selected pods to the node that holds their egress IP, and translates them there.</summary>
public sealed class EgressAgentFeature : AgentFeature
{
    public override CauseRule Causes => EgressPlan.Causes;

    public override Reservations Reservations => new Reservations("Egress")
        .CookieKinds(EgressFeature.FlowKind)
        .Tables(new EgressLayout().Tables)
        .EgressPriorities()
        .Bits(EgressLayout.IsFromTunnel, EgressLayout.Redirected, EgressLayout.Number, EgressLayout.CtViaEgress)
        .Range(NumberKind.PacketMark, NodeEgress.FirstMark, NodeEgress.FirstMark + EgressNumber.Max)
        .Range(NumberKind.RoutingTable, EgressRoutes.FirstTable, uint.MaxValue)
        .Numbers(NumberKind.RoutingRule, EgressRoutes.Priority);

    public static IContribution[] ForAgent() => [.. EgressFeature.ForJournals(), new EgressAgentFeature()];

    public override IFlowSource NewFlowSource(NodeOptions options) => new EgressPlan(options.NoMasqueradeCidrs);

    public override HostSetupFactory NewHostSetup(NodeOptions options) => EgressHostSetup.Of;

    public override void AddServices(IServiceCollection services, NodeOptions options)
    {
        if (options.Kubernetes is not null)
            services.AddEgress();
    }

    public override HostCleanup CleanupOf(RawOptions options) => new() { RemoveRoutes = host => EgressRoutes.Reconcile(host, []) };
}
