using System.Collections.Immutable;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Kubernetes;

internal static class KubernetesFeature
{
    /// <summary>Registers the Kubernetes integration: pod annotations take effect, and the agent reports on its node and pods.</summary>
    public static IServiceCollection AddKubernetes(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var link = s.Make<KubernetesLink>();
            s.GetRequiredService<UnderlayWatch>().Named = () => link.NamedAddresses;
            return link;
        })
        .AddSingleton<IKubernetesPart>(s => s.GetRequiredService<KubernetesLink>())
        .AddSingleton<Func<INetworkObjects>>(s => () =>
            new KubernetesNetworkObjects(s.GetRequiredService<IKubernetesApi>(), s.GetRequiredService<TimeProvider>(), s.GetLogger<KubernetesNetworkObjects>()))
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Annotations)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Calls)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Own)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Pods)
        .AddPart(s =>
        {
            var pods = s.GetRequiredService<KnownPods>();
            return new PodsLeftBehind(() => pods.All, s.GetLogger<PodsLeftBehind>());
        }).AddStatus<PodsLeftBehind>()
        .AddPart<KubernetesReports>().AddPart<KnownNamespaces>()
        .AddSingleton(RefusableKind.Of(PodObject.Resource)).AddSingleton(RefusableKind.Of(NetworkObject.Resource))
        .AddPart(s =>
        {
            var reconciler = s.GetRequiredService<Reconciler>();
            return s.Make<RefusalEvents>(s.GetRequiredService<NodeOptions>().NodeName, (Func<ImmutableArray<FlowRefusal>>)(() => reconciler.Refusals));
        });
}
