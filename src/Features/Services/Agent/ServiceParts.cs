using System.Net;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Services.Agent;

internal static class ServiceParts
{
    /// <summary>Adds the Service proxy, which translates connections to Services with the bridge's flows.</summary>
    public static IServiceCollection AddServiceProxy(this IServiceCollection services) => services
        .AddSingleton<Func<CancellationToken, Task<ServiceJournal>>>(s => token => ServiceJournal.OpenAsync(s.GetRequiredService<StateDirectory>(),
            s.GetRequiredService<NodeOptions>(), s.GetRequiredService<EntityHost>(), s.GetRequiredService<NodeProjection>().Clock,
            s.GetRequiredService<TimeProvider>(), s.GetLogger<ServiceJournal>(), token))
        .AddPart(s =>
        {
            var cluster = s.GetRequiredService<ClusterLink>();
            var follower = s.Create<ServiceFollower>((Func<bool>)(() => cluster.IsLeader));
            s.GetRequiredService<Reconciler>().Reconciled += follower.OnReconciled;
            return follower;
        })
        .AddSingleton<IAdminRoutes>(s =>
        {
            var (follower, check) = (s.GetRequiredService<ServiceFollower>(), s.GetService<ApiServerAddressCheck>());
            return new ServiceRoutes(s.GetRequiredService<NodeReader>(), s.GetRequiredService<TimeProvider>(), Read, () => follower.Journal);

            ServiceProxyStatus Read() =>
                follower.GetStatus() is var status && check?.Fault is { } fault ? status with { Conditions = status.Conditions.Add(fault) } : status;
        })
        .AddSingleton(FlowOwnerKind.Of(ServiceObject.Resource))
        .AddStatus<ServiceFollower>()
        .AddPart<HostPortPublisher>();

    /// <summary>Responds to load balancers' health checks, as kube-proxy does.</summary>
    public static IServiceCollection AddServiceHealth(this IServiceCollection services, IPEndPoint address) => services.AddPart(s =>
    {
        var reconciler = s.GetRequiredService<Reconciler>();
        return s.Create<ServiceHealth>(address, (Func<bool>)(() => reconciler.IsInSync));
    });

    /// <summary>Warns if an agent that replaces kube-proxy knows the API server only by a ClusterIP that it serves itself.</summary>
    public static IServiceCollection AddApiServerAddressCheck(this IServiceCollection services, NodeOptions options) => services
        .AddPart(s => s.Create<ApiServerAddressCheck>(options.ServiceCidrs, (Func<ApiServerAddress?>)ApiServerAddress.Read))
        .AddStatus<ApiServerAddressCheck>();

    /// <summary>Used instead of the Service proxy by an agent without the Kubernetes API.</summary>
    public static IServiceCollection AddServiceCleanup(this IServiceCollection services) =>
        services.AddPart<ServiceCleanup>().AddSingleton<IAdminRoutes, ServiceRoutes>();
}
