using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.IpPools.Agent;

/// <summary>Assigns pods the addresses of PodIPPools, and routes those of other nodes.</summary>
public sealed class IpPoolsAgentFeature : AgentFeature
{
    public override CauseRule Causes => PoolFlowSource.Causes;

    public override Reservations Reservations => new Reservations("IpPools").CookieKinds(IpPoolsFeature.FlowKind);

    public static IContribution[] ForAgent() => [.. IpPoolsFeature.ForJournals(), new IpPoolsAgentFeature()];

    public override IFlowSource NewFlowSource(NodeOptions options) => new PoolFlowSource();

    public override HostSetupFactory NewHostSetup(NodeOptions options) => SourceNatRules.Of;

    public override void AddServices(IServiceCollection services, NodeOptions options)
    {
        if (options.Kubernetes is null)
            return;
        services.AddSingleton<AllocationFollower>().AddSingleton<StreamFollower>(s => s.GetRequiredService<AllocationFollower>())
            .AddPart<PoolWatch>().AddPart<RouteRecorder>().AddPart<PoolReconciler>().AddPart<MissedPoolReporter>()
            .AddPart<WaitingPodReporter>().AddPart<PoolAnnotator>().AddSingleton<ClaimWaitAdvice>()
            .AddSingleton<LocalPools>().AddSingleton<PoolBlockManager>().AddSingleton<ClaimBinder>().AddSingleton<PoolSelector>()
            .AddSingleton<IPodAddressSource, PoolAddressSource>()
            .AddSingleton<IpPoolStatus>().AddStatus<IpPoolStatus>().AddSingleton<IMetricSource>(s => s.GetRequiredService<IpPoolStatus>())
            .AddSingletonController((s, term) => new IpPoolsController(term, s.Create<PoolController>(term), s.Create<ClaimController>(term)));
    }
}
