using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Fabric.Compatibility.Agent;

internal static class OvsCniParts
{
    /// <summary>ovs-cni's plugins and its marker, with this machine's Open vSwitch and ovs-cni's cache files.</summary>
    public static IServiceCollection AddOvsCni(this IServiceCollection services, NodeOptions options)
    {
        services.AddOvsCniPlugins().AddSingleton(new WatchedPath(OvsCache.Folder))
            .AddSingleton<IUserBridges>(s => new OvsUserBridges(options.OvsDb, options.NodeName, s.GetRequiredService<TimeProvider>()))
            .AddSingleton(s => new OvsCache(OvsCache.Folder, s.GetLogger<OvsCache>()));
        return options is { Kubernetes: not null, Compatibility.BridgeResources: { } resources }
            ? services.AddPart(s => s.Make<BridgeMarking>(resources)) : services;
    }

    /// <summary>Pods' ports and mirrors on the registered <see cref="IUserBridges"/>.</summary>
    public static IServiceCollection AddOvsCniPlugins(this IServiceCollection services) => services
        .AddSingleton<ConfigurationReader, OvsConfigurationReader>()
        .AddSingleton<IInterfacePlugin, OvsPlugin>()
        .AddSingleton<IChainedPlugin, OvsMirrorPlugin>()
        .AddSingleton<IPortDriver, UserBridgePlumber>()
        .AddSingleton<PortRecordReader>(s => token => s.GetRequiredService<IUserBridges>().ReadPortRecordsAsync("", token))
        .AddPart<UserBridgeReconciler>()
        .AddPart<UserPortPolicies>();

    /// <summary>The cache files and the marker's resources. The kubelet creates the cache's folder for the DaemonSet, even if ovs-cni never ran.</summary>
    public static HostCleanup Cleanup(RawOptions raw) => new()
    {
        PortRemovedAsync = new OvsCache(OvsCache.Folder, NullLogger<OvsCache>.Instance).DeleteAsync,
        Folders = [OvsCache.Folder, Path.GetDirectoryName(OvsCache.Folder)!],
        CleanNodeAsync = (api, node, token) => raw.Text("bridge-marker") == "on"
            ? BridgeMarker.RemoveAllAsync(api, node, new BridgeResources(raw.Text("bridge-marker-prefix")!), token)
            : Task.CompletedTask,
    };
}
