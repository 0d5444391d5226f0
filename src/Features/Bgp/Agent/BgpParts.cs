using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Bgp.Agent;

internal static class BgpParts
{
    /// <summary>Advertises this node's pod CIDRs and the cluster's virtual IPs to routers, if BGP is enabled.</summary>
    public static IServiceCollection AddBgp(this IServiceCollection services, BgpOptions options)
    {
        services.AddSingleton<BgpJournal>().AddPart(s => s.Create<BgpCleanup>(options)).AddSingleton<IAdminRoutes, BgpAdminRoutes>();
        return options.Speaker == BgpSpeakerKind.Off ? services : services
            .AddSingleton<IBgpSpeaker>(s => options.Speaker == BgpSpeakerKind.Frr
                ? new FrrSpeaker(options.FrrDirectory, s.GetRequiredService<TimeProvider>()) : new KernelTableSpeaker(options.KernelTable))
            .AddSingleton(new WatchedPath(options.FrrDirectory))
            .AddBgpReconciler()
            .AddSingleton<BgpStatus>().AddStatus<BgpStatus>().AddSingleton<IMetricSource>(s => s.GetRequiredService<BgpStatus>());
    }

    /// <summary>The parts that follow the BGP objects. They need a <see cref="BgpJournal"/> and an <see cref="IBgpSpeaker"/>.</summary>
    public static IServiceCollection AddBgpReconciler(this IServiceCollection services) => services
        .AddSingleton<BgpObjectSource>().AddSingleton<ServiceAddressSource>().AddSingleton<BgpInputReader>()
        .AddPart<BgpReconciler>().AddLeaderTask((s, token) => s.Create<BgpStatusPublisher>().RunAsync(token));
}
