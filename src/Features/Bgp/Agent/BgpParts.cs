using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Node.Bgp.Frr;
using Fabric.Node.Bgp.Objects;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Bgp;

internal static class BgpFeature
{
    /// <summary>This node advertises its pod CIDRs and the cluster's virtual IPs to routers, if the options ask for it.</summary>
    public static IServiceCollection AddBgp(this IServiceCollection services, BgpOptions options)
    {
        services.AddSingleton<BgpJournal>().AddPart(s => s.Make<BgpCleanup>(options)).AddSingleton<IAdminRoutes, BgpRoutes>();
        return options.Speaker == BgpSpeakerKind.Off ? services : services
            .AddSingleton<IBgpSpeaker>(s => options.Speaker == BgpSpeakerKind.Frr
                ? new FrrSpeaker(options.FrrDirectory, s.GetRequiredService<TimeProvider>()) : new KernelTableSpeaker(options.KernelTable))
            .AddSingleton(new WatchedPath(options.FrrDirectory))
            .AddSingleton<BgpObjectSource>().AddSingleton<ServiceAddressSource>().AddSingleton<BgpInputReader>()
            .AddPart<BgpReconciler>().AddPart<BgpStatusWriter>()
            .AddSingleton<BgpStatus>().AddFacts<BgpStatus>().AddSingleton<IMetricSource>(s => s.GetRequiredService<BgpStatus>());
    }

    /// <summary>FRR's sockets, and its configuration with the peers' passwords.</summary>
    public static HostCleanup Cleanup(RawOptions raw) => new()
    {
        RemoveFiles = () => FrrFiles.Remove(raw.Text("bgp-dir")!),
        Folders = [raw.Text("bgp-dir")!],
    };
}
