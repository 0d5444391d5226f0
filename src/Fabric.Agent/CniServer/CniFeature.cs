using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Fabric.Agent.Options;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.Messages;
using Fabric.Messages.Cni;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.CniServer;

internal static class CniFeature
{
    /// <summary>Registers the CNI handlers. Features add <see cref="IAddStep"/>, <see cref="IInterfacePlugin"/> and <see cref="IChainedPlugin"/>.</summary>
    public static IServiceCollection AddCni(this IServiceCollection services) => services
        .AddSingleton<CniService>().AddSingleton<PodInterfaces>().AddSingleton<GarbageCollector>().AddSingleton<PendingAdds>()
        .AddSingleton<Detacher>().AddSingleton<UnjournalledDetacher>()
        .AddSingleton<IInterfacePlugin, FabricPlugin>()
        .AddSingleton<Attacher>().AddSingleton<AttachmentCheck>().AddSingleton<DelegatedAddresses>().AddSingleton<HostPortClaims>()
        .AddSingleton<Func<CniSettings>>(s => () => SettingsOf(s.GetRequiredService<NodeParameters>(), s.GetRequiredService<NodeProjection>().State));

    /// <summary>Registers the handling of the DELs that the CNI binary has stored for this socket.</summary>
    public static IServiceCollection AddDeferredDels(this IServiceCollection services, string socket, Func<CorrelationId> newCorrelation) => services
        .AddPart(s => new DeferredDels(DeferredDel.DirectoryOf(socket), s.GetRequiredService<CniService>().HandleAsync,
            newCorrelation, s.GetServices<ConfigurationReader>(), s.GetRequiredService<TimeProvider>(), s.GetLogger<DeferredDels>()))
        .AddSingleton<HasDeferredDel>(s => s.GetRequiredService<DeferredDels>().IsPending);

    private static CniSettings SettingsOf(NodeParameters node, NodeState state)
    {
        var (tunneled, direct) = node.Mtu.ForNewPod(node.MtuBytes, state.Bridge.Configured);
        var serviceCidrs = state.Bridge.Configured?.ServiceCidrs ?? node.Options.ServiceCidrs;
        return new CniSettings(node.Options.Bridge.Value, node.Network, tunneled, node.BootId, node.PoolsFor(state.PodCidrs), state.PodCidrs,
            [.. state.Bridge.Configured?.ClusterCidrs ?? [], .. serviceCidrs, .. node.Vteps.Select(a => new Cidr(a, a.Width))])
        {
            DirectMtuBytes = direct,
        };
    }
}
