using Fabric.Agent.Base;
using Fabric.Agent.CniSpec;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Compatibility.KVSwitch;

internal static class VSwitchFeature
{
    /// <summary>k-vswitch's CNI configuration.</summary>
    public static IServiceCollection AddVSwitch(this IServiceCollection services) => services.AddSingleton<ConfigurationReader, VSwitchConfigurationReader>();

    /// <summary>Tunnels to nodes that still run k-vswitch.</summary>
    public static IServiceCollection AddVSwitchPeers(this IServiceCollection services) => services.AddPart<VSwitchPeers>();
}
