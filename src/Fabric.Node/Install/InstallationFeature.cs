using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Install;

internal static class InstallationFeature
{
    /// <summary>Registers the installer of the CNI binary and its configuration.</summary>
    public static IServiceCollection AddInstallation(this IServiceCollection services, CniInstallation installation)
    {
        foreach (var directory in ((string?[])[installation.BinDir, installation.ConfDir]).OfType<string>())
            services.AddSingleton(new WatchedPath(directory));
        return services.AddPart(s =>
        {
            var stateDir = s.GetRequiredService<StateDirectory>().Path;
            return new CniInstaller(
                installation, new InstalledFiles(stateDir), s.GetRequiredService<NodeOptions>().CniSocket, s.GetRequiredService<Func<Readiness>>(),
                s.GetRequiredService<WorkQueues>(), s.GetLogger<CniInstaller>(), new RuntimeLinks(stateDir).HasIptables())
            {
                Paths = HostPaths.Read(stateDir),
                RuntimeNetwork = new RuntimeLinks(stateDir).ReadDefaultNetwork,
            };
        }).AddStatus<CniInstaller>();
    }
}
