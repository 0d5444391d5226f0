using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.Endpoints;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Routing;

internal static class RoutingFeature
{
    /// <summary>Reaches peers without encapsulation where that works. A node in the mode tunnel needs it too, to return from another mode.</summary>
    public static IServiceCollection AddDirectRouting(this IServiceCollection services) => services
        .AddSingleton<PathProber>().AddSingleton<PodMtuReconciler>()
        .AddPart(s =>
        {
            var cluster = s.GetRequiredService<ClusterLink>();
            return s.Make<RoutingController>((Func<bool>)(() => cluster is { StoreFault: null, HasSynced: true } && !cluster.AbsentMembers.Any()));
        })
        .AddSingleton<RoutingStatus>().AddFacts<RoutingStatus>()
        .AddSingleton<IMetricSource>(s => s.GetRequiredService<RoutingStatus>());
}
