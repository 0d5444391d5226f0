using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Install;

internal static class InstallationFeature
{
    /// <summary>Registers the installer of the CNI binary and its configuration.</summary>
    public static IServiceCollection AddInstallation(this IServiceCollection services, CniInstallation wanted)
    {
        foreach (var directory in ((string?[])[wanted.BinDir, wanted.ConfDir]).OfType<string>())
            services.AddSingleton(new WatchedPath(directory));
        return services.AddPart(s =>
        {
            var state = s.GetRequiredService<StateDirectory>().Path;
            return new CniInstaller(wanted, new InstalledFiles(state), s.GetRequiredService<NodeOptions>().CniSocket, s.GetRequiredService<Func<Readiness>>(),
                s.GetRequiredService<TimeProvider>(), s.GetLogger<CniInstaller>(), new RuntimeLinks(state).HasIptables())
            {
                Paths = HostPaths.Read(state),
                ChosenNetwork = new RuntimeLinks(state).ChosenNetwork,
            };
        }).AddStatus<CniInstaller>();
    }
}
