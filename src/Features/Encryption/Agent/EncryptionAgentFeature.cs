using Fabric.Cluster.Encryption;
using Fabric.Datapath;
using Fabric.Datapath.Encryption;
using Fabric.Linux;
using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.Endpoints;
using Fabric.Node.Options;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Encryption;

internal static class EncryptionFeature
{
    /// <summary>Encrypts the tunnels between nodes. A node with encryption off needs it too: to stop encrypting, and to follow the cluster's MTU.</summary>
    public static IServiceCollection AddEncryption(this IServiceCollection services) => services
        .AddClusterStream(ClusterKeys.Stream)
        .AddSingletonController((_, term) => new ClusterKeysController(term))
        .AddSingleton<SessionWatch>().AddSingleton<FirewallWatch>().AddSingleton<KeyRing>().AddSingleton<ModeSelector>().AddSingleton<EncryptionJournal>()
        .AddPart<EncryptionController>().AddPart<KeyPublisher>().AddPart<EncryptionMtuReconciler>()
        .AddSingleton<EncryptionStatus>().AddFacts<EncryptionStatus>()
        .AddSingleton<IMetricSource>(s => s.GetRequiredService<EncryptionStatus>());

    /// <summary>This machine's WireGuard and key file, and the admin route.</summary>
    public static IServiceCollection AddWireGuard(this IServiceCollection services) => services
        .AddSingleton<IWireGuard>(s =>
        {
            var node = s.GetRequiredService<NodeParameters>();
            return new LinuxWireGuard(SettingsOf(node), new Sysctl(node.Options.SysctlDir), s.GetRequiredService<TimeProvider>());
        })
        .AddSingleton<IKeyStore>(s =>
            new KeyFile(s.GetRequiredService<StateDirectory>().Path, s.GetRequiredService<NodeParameters>().NodeUid, s.GetRequiredService<AgentLog>().Warn))
        .AddSingleton<IAdminRoutes, KeyRotationRoute>();

    public static WireGuardSettings SettingsOf(NodeParameters node) =>
        new(node.Options.OverlayPort, node.Vteps, node.Options.Encryption.Port, node.MtuBytes + node.Options.OverheadBytes);
}
