using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Datapath.Drivers;
using Fabric.Kubernetes;
using Fabric.Linux;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Compatibility.Agent;

internal static class Ovn4nfvParts
{
    /// <summary>Adds support for ovn4nfv's objects: virtual networks, this node's interfaces in provider networks, and its pods' chain routes.</summary>
    public static IServiceCollection AddOvn4nfv(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var (ovs, options) = (s.GetRequiredService<OvsSwitch>(), s.GetRequiredService<NodeOptions>());
            var networks = s.Create<ProviderNetworks>(options.NodeName, new UplinkPorts(() => ovs.IsConnected ? ovs.Database : null, options.Bridge.Value));
            s.GetRequiredService<NetworkReconciler>().Uplinks = networks;
            return networks;
        })
        .AddSingleton<Func<INetworkObjects>>(s => () =>
        {
            var (api, queues, log) = (s.GetRequiredService<IKubernetesApi>(), s.GetRequiredService<WorkQueues>(), s.GetLogger<Ovn4nfvNetworkObjects>());
            var node = s.GetRequiredService<NodeOptions>().NodeName;
            return new CompositeNetworkObjects([.. Ovn4nfvKind.All.Select(kind => kind.IsNetwork
                ? new Ovn4nfvNetworkObjects(api, kind, node, queues, log)
                : (INetworkObjects)new ChainObjects(api, kind, node, queues, log))]);
        })
        .AddPart(s =>
        {
            var options = s.GetRequiredService<NodeOptions>();
            return s.Create<NetworkChainReconciler>(options.NodeName, new ChainRoutes(new Sysctl(options.SysctlDir)));
        })
        .AddSingleton<NetworkObjectKinds>(s => () => Ovn4nfvKind.All.Where(kind => kind.IsNetwork)
            .Select(kind => NetworkObjectWatch.Of(s, kind.Resource, stored => Ovn4nfvNetworkObjects.Read(kind, stored))))
        .AddPart<ChainNeighborFlusher>();
}
