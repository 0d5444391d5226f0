using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.VirtualIps.Agent;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Egress.Agent;

internal static class EgressParts
{
    /// <summary>The Event reason for a pod on which an EgressAddress has no effect.</summary>
    private const string NoEgressReason = "FabricNoEgress";

    /// <summary>Manages the egress IPs of this node's pods.</summary>
    public static IServiceCollection AddEgress(this IServiceCollection services) => services
        .AddClusterStream(Egresses.Stream)
        .AddSingleton<Func<LeaderTerm, IAddressClaimSource>>(s => term =>
            new EgressClaimSource(term, s.GetRequiredService<IKubernetesApi>(), s.GetLogger<EgressClaimSource>()))
        .AddPart(s => s.Create<EgressRedirector>(s.GetRequiredService<NodeOptions>().NodeName, s.Create<ClusterEgress>()))
        .AddPart(CreateFollower).AddSingleton<IAddStep>(s => s.GetRequiredService<EgressFollower>());

    private static EgressFollower CreateFollower(IServiceProvider s)
    {
        var reconciler = s.GetRequiredService<Reconciler>();
        var egress = new EgressFollower(s.Create<ClusterEgress>(), s.Create<PodLabels>(), s.GetRequiredService<NodeProjection>(),
            s.GetRequiredService<IEntityHost>(), s.GetRequiredService<NodeOptions>().NodeName, s.GetRequiredService<WorkQueues>(),
            s.GetLogger<EgressFollower>(), s.GetService<IUnjournalledSlices>())
        {
            OnPodsMoved = s.GetRequiredService<IKernel>().FlushOutboundConnections,
            OnNoEgressRoute = (pod, message) => s.GetRequiredService<KubernetesLink>().Report(pod, NoEgressReason, message),
        };
        reconciler.Reconciled += () => egress.OnReconciled(reconciler.ReconciledOrdering);
        return egress;
    }
}
