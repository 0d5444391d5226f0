using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Dependencies;
using Fabric.Agent.Endpoints;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Kubernetes;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Kubernetes;

internal static class KubernetesFeature
{
    /// <summary>Registers the Kubernetes integration: pod annotations take effect, and the agent reports on its node and pods.</summary>
    public static IServiceCollection AddKubernetes(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var link = s.Create<KubernetesLink>();
            s.GetRequiredService<UnderlayWatch>().GetNodeAddresses = () => link.NodeObjectAddresses;
            return link;
        })
        .AddSingleton<IKubernetesLink>(s => s.GetRequiredService<KubernetesLink>())
        .AddSingleton<Func<INetworkObjects>>(s => () =>
            new KubernetesNetworkObjects(s.GetRequiredService<IKubernetesApi>(), s.GetRequiredService<WorkQueues>(), s.GetLogger<KubernetesNetworkObjects>()))
        .AddSingleton<NetworkObjectKinds>(s => () => [NetworkObjectWatch.Of(s, NetworkObject.Resource, KubernetesNetworkObjects.Read)])
        .AddPart<NetworkAdmission>().AddSingleton<IAddStep>(s => s.GetRequiredService<NetworkAdmission>())
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().AnnotationReader)
        .AddSingleton<IPodCallObserver>(s => s.GetRequiredService<KubernetesLink>().Events)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().OwnNode)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Pods)
        .AddSingleton(s => s.Create<ServiceWatches>(s.GetLogger<ServiceWatches>()))
        .AddPart(s =>
        {
            var pods = s.GetRequiredService<KnownPods>();
            return new UnmanagedPods(() => pods.All, s.GetLogger<UnmanagedPods>());
        }).AddStatus<UnmanagedPods>()
        .AddPart<KubernetesReports>().AddPart<KnownNamespaces>().AddPart<ServiceCidrWatch>().AddStatus<ServiceCidrWatch>()
        .AddSingleton(FlowOwnerKind.Of(PodObject.Resource)).AddSingleton(FlowOwnerKind.Of(NetworkObject.Resource))
        .AddPart<FlowRefusalEvents>();

    public static IServiceCollection AddStoredPods(this IServiceCollection services) => services.AddPart(s =>
        s.GetRequiredService<KubernetesLink>().StoredPods =
            s.Create<StoredPods>(Path.Combine(s.GetRequiredService<StateDirectory>().Path, StoredPods.FileName)));
}
