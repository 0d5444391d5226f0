using Fabric.Agent.Base;
using Fabric.Agent.CniServer;
using Fabric.Agent.Options;
using Fabric.Datapath.Drivers;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Compatibility.Agent;

internal static class LinenParts
{
    /// <summary>Adds support for the Linen plugin, which connects pods' bridges across nodes.</summary>
    public static IServiceCollection AddLinen(this IServiceCollection services) => services.AddPart(s =>
    {
        var (ovs, options) = (s.GetRequiredService<OvsSwitch>(), s.GetRequiredService<NodeOptions>());
        return s.Create<LinenService>(new LinenBridges(() => ovs.IsConnected ? ovs.Database : null, options.DatapathType), options.Bridge.Value);
    }).AddSingleton<SwitchTakeOver>(LinenBridges.TakeOverAsync).AddSingleton<IChainedPlugin>(s => s.GetRequiredService<LinenService>());
}
