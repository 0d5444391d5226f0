using System.Collections.Immutable;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Datapath;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Node.Addresses;
using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.Endpoints;
using Fabric.Node.Options;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Kubernetes;

internal static class KubernetesFeature
{
    /// <summary>This node's objects in the Kubernetes API: pods' annotations count, and the agent reports on its node and pods.</summary>
    public static IServiceCollection AddKubernetes(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var link = s.Make<KubernetesLink>();
            s.GetRequiredService<UnderlayWatch>().Named = () => link.NamedAddresses;
            return link;
        })
        .AddSingleton<IKubernetesPart>(s => s.GetRequiredService<KubernetesLink>())
        .AddSingleton<Func<INetworkObjects>>(s => () =>
            new KubernetesNetworkObjects(s.GetRequiredService<IKubernetesApi>(), s.GetRequiredService<TimeProvider>(), s.GetRequiredService<AgentLog>().Warn))
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Annotations)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Calls)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Own)
        .AddSingleton(s => s.GetRequiredService<KubernetesLink>().Pods)
        .AddPart(s =>
        {
            var pods = s.GetRequiredService<KnownPods>();
            return new PodsLeftBehind(() => pods.All, s.GetRequiredService<AgentLog>());
        }).AddFacts<PodsLeftBehind>()
        .AddPart<KubernetesReports>()
        .AddPart(s =>
        {
            var reconciler = s.GetRequiredService<Reconciler>();
            return s.Make<RefusalEvents>(s.GetRequiredService<NodeOptions>().NodeName, (Func<ImmutableArray<FlowRefusal>>)(() => reconciler.Refusals));
        })
        .AddPart(s =>
        {
            var (cluster, places) = (s.GetRequiredService<ClusterLink>(), s.GetRequiredService<ClusterPlaces>());
            Func<(ClusterAddresses.State?, AddressPlaces.State?)> known = () => (places.Addresses, places.State);
            return s.Make<AddressEvents>(s.GetRequiredService<NodeOptions>().NodeName, known, (Func<bool>)(() => cluster.IsSingleton));
        });
}
