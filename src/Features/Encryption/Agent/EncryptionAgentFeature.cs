using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Options;
using Fabric.Datapath.Pipeline;
using Fabric.Datapath.Reconcile;
using Fabric.Linux;
using Fabric.Messages;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Encryption.Agent;

/// <summary>Encrypts the tunnels between nodes. A node with encryption off needs it too: to stop encrypting, and to follow the cluster's MTU.</summary>
public sealed class EncryptionAgentFeature : AgentFeature
{
    public override IEnumerable<OptionSpec> Options => EncryptionOptions.Specs;

    public override CauseRule Causes => PlaintextFlows.Causes;

    public override Reservations Reservations => new Reservations("Encryption")
        .CookieKinds(EncryptionFeature.FlowKind)
        .EncryptionPriorities()
        .Numbers(NumberKind.PacketMark, DecryptedMark.Value)
        .Numbers(NumberKind.RoutingTable, WireGuardRoutes.Table)
        .Range(NumberKind.RoutingRule, 1, WireGuardRoutes.MaxPriority);

    public static IContribution[] ForAgent() => [.. EncryptionFeature.ForJournals(), new EncryptionAgentFeature()];

    public override NodeOptions ReadOptions(NodeOptions options, OptionValues values) => options.With(EncryptionOptions.Read(values));

    public override void CheckOptions(NodeOptions options, OptionValues values) => options.Encryption.Check(options, values);

    public override IFlowSource NewFlowSource(NodeOptions options) => new PlaintextFlows(options.Encryption.Mode == EncryptionMode.Strict);

    public override void AddServices(IServiceCollection services, NodeOptions options) => services
        .AddClusterStream(ClusterKeys.Stream, inUse: ClusterKeysRecovery.FromNodeState)
        .AddSingletonController((_, term) => new ClusterKeysController(term))
        .AddSingleton<HandshakeTracker>().AddSingleton<FirewallMonitor>().AddSingleton<KeyRing>().AddSingleton<ModeSelector>().AddSingleton<EncryptionJournal>()
        .AddPart<EncryptionController>().AddPart<KeyPublisher>().AddPart<EncryptionMtuReconciler>()
        .AddSingleton<EncryptionStatus>().AddStatus<EncryptionStatus>()
        .AddSingleton<IMetricSource>(s => s.GetRequiredService<EncryptionStatus>());

    public override void AddHostServices(IServiceCollection services, NodeOptions options) => services
        .AddSingleton<IWireGuard>(s =>
        {
            var node = s.GetRequiredService<NodeParameters>();
            return new LinuxWireGuard(SettingsOf(node), new Sysctl(node.Options.SysctlDir), s.GetRequiredService<TimeProvider>());
        })
        .AddSingleton<IKeyStore>(s =>
            new KeyFile(s.GetRequiredService<StateDirectory>().Path, s.GetRequiredService<NodeParameters>().NodeUid, s.GetLogger<KeyFile>()))
        .AddSingleton<IAdminRoutes, KeyRotationRoute>();

    public override HostRequirements RequirementsOf(NodeOptions options) => new()
    {
        KernelModules = options.Encryption.IsOn ? ["wireguard"] : [],
        UdpPorts = [(new WireGuardPorts(), options.Encryption.IsOn ? [.. Enumerable.Range(options.Encryption.Port, WireGuardLayout.DeviceCount)] : null)],
    };

    public override HostCleanup CleanupOf(RawOptions options) =>
        new() { Tables = [EncryptionTable.Name], LinkGroups = [WireGuardLayout.Group], RemoveRoutes = WireGuardRoutes.Remove };

    internal static WireGuardSettings SettingsOf(NodeParameters node) =>
        new(node.Options.OverlayPort, node.Vteps, node.Options.Encryption.Port, node.Mtu.TunnelPacketBytes(node.MtuBytes));
}
