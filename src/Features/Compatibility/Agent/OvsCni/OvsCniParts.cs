using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Compatibility.Agent;

/// <summary>Registers the services that replace ovs-cni.</summary>
internal static class OvsCniParts
{
    /// <summary>Adds ovs-cni's plugins and its bridge marker, backed by this host's Open vSwitch and ovs-cni's cache files.</summary>
    public static IServiceCollection AddOvsCni(this IServiceCollection services, NodeOptions options)
    {
        services.AddOvsCniPlugins().AddSingleton(new WatchedPath(OvsCache.Folder))
            .AddSingleton(s => new OvsUserBridges(options.OvsDb, options.NodeName, s.GetRequiredService<TimeProvider>()))
            .AddSingleton<IUserBridges>(s => s.GetRequiredService<OvsUserBridges>())
            .AddSingleton<IPortFilters>(s => s.Create<OvsPortFilters>(options.OvsRunDir))
            .AddSingleton(s => new OvsCache(OvsCache.Folder, s.GetLogger<OvsCache>()));
        return options is { Kubernetes: not null, Compatibility.BridgeResources: { } resources }
            ? services.AddPart(s => s.Create<BridgeMarkerService>(resources)) : services;
    }

    /// <summary>Adds the plugins that manage pods' ports and mirrors through <see cref="IUserBridges"/> and <see cref="IPortFilters"/>.</summary>
    public static IServiceCollection AddOvsCniPlugins(this IServiceCollection services) => services
        .AddSingleton<ConfigurationReader, OvsConfigurationReader>()
        .AddSingleton<IInterfacePlugin, OvsPlugin>()
        .AddSingleton<IChainedPlugin, OvsMirrorPlugin>()
        .AddSingleton<IPortDriver, UserBridgeDriver>()
        .AddSingleton<PortRecordReader>(s => token => s.GetRequiredService<IUserBridges>().ReadPortRecordsAsync("", token))
        .AddPart<UserBridgeReconciler>();

    /// <summary>On uninstall, removes the cache and the marker's Node resources. The kubelet creates the cache folder even if ovs-cni never ran.</summary>
    public static HostCleanup Cleanup(RawOptions raw) => new()
    {
        PortRemovedAsync = new OvsCache(OvsCache.Folder, NullLogger<OvsCache>.Instance).DeleteAsync,
        Folders = [OvsCache.Folder, Path.GetDirectoryName(OvsCache.Folder)!],
        CleanNodeAsync = (api, node, token) => raw.Text("bridge-marker") == "on"
            ? BridgeMarker.RemoveAllAsync(api, node, new BridgeResources(raw.Text("bridge-marker-prefix")!), token)
            : Task.CompletedTask,
    };
}
