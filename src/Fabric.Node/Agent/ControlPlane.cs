using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Dependencies;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Features;
using Fabric.Agent.Mtu;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.History;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Fabric.Node.Install;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Registers the core services, on which the features depend.</summary>
internal static class ControlPlane
{
    private const string StoreLoop = "cluster store";

    /// <summary>Registers the drivers for the host's kernel, Open vSwitch and the cluster store.</summary>
    public static IServiceCollection AddHostDrivers(this IServiceCollection services) => services
        .AddSingleton(OpenSysctlBackup)
        .AddSingleton<IKernel>(OpenKernel)
        .AddSingleton<IHostProbe>(s => new IcmpProbe(s.GetRequiredService<TimeProvider>(), s.GetLogger<IcmpProbe>()))
        .AddSingleton(s =>
        {
            var (options, log) = (s.GetRequiredService<NodeOptions>(), s.GetLogger<OvsSwitch>());
            return new OvsSwitch(options.OvsDb, options.OvsRunDir, s.GetRequiredService<TimeProvider>(), log)
            {
                SFlowTargets = options.SFlowTargets,
                TakeOver = s.GetService<SwitchTakeOver>(),
            };
        })
        .AddSingleton<ISwitch>(s => s.GetRequiredService<OvsSwitch>())
        // A store call may block on another process's transaction; the control plane must not.
        .AddKeyedSingleton(StoreLoop, (s, _) =>
        {
            var log = s.GetLogger<ClusterLink>();
            return new EventLoop(StoreLoop, e => log.LogError(e, "unexpected failure in the cluster store"));
        })
        .AddSingleton(CreateClusterAccess).AddSingleton<HostDependencies>()
        .AddSingleton<BootConfirmed>(s => () => s.GetRequiredService<StateDirectory>().IsBootConfirmed(s.GetRequiredService<NodeParameters>().BootId))
        .AddSingleton<IUnjournalledSlices>(s => new UnjournalledSliceFiles(s.GetRequiredService<NodeOptions>().CniSocket,
            s.GetRequiredService<AgentIdentity>().Incarnation, s.GetRequiredService<NodeProjection>().State.Agent?.Incarnation ?? 0,
            s.GetLogger<UnjournalledSliceFiles>()))
        .AddSingleton<Func<double>>(Random.Shared.NextDouble)
        .AddSingleton(s => s.Create<NodeReader>(s.GetRequiredService<NodeView>(), s.GetRequiredService<StateDirectory>().JournalPath));

    /// <summary>Registers the node's entities, their reconcilers, and the CNI handlers.</summary>
    /// <remarks>
    /// It does not access the host directly. It needs <see cref="NodeOptions"/>, <see cref="NodeParameters"/>, <see cref="AgentIdentity"/>,
    /// <see cref="NodeProjection"/>, <see cref="IKernel"/>, <see cref="ISwitch"/>, <see cref="TimeProvider"/> and <see cref="ILoggerFactory"/>.
    /// </remarks>
    public static IServiceCollection AddControlPlane(this IServiceCollection services) => services
        .AddSingleton(typeof(ILogger<>), typeof(Logger<>))
        .AddSingleton(s => new WorkQueues(s.GetRequiredService<TimeProvider>(), s.GetService<Func<double>>()))
        .AddSingleton<WorkQueueReport>().AddStatus<WorkQueueReport>().AddSingleton<IMetricSource>(s => s.GetRequiredService<WorkQueueReport>())
        .AddEntities().AddReconcilers().AddCni()
        .AddSingleton<NodeCore>().AddSingleton<Recovery>().AddSingleton<JournalRebuilder>()
        .AddSingleton<PortRecordReader>(s =>
            token => s.GetRequiredService<ISwitch>().ReadPortRecordsAsync(s.GetRequiredService<NodeOptions>().Bridge.Value, token))
        .AddSingleton<StoreConnectivity>().AddSingleton<MembershipStatus>().AddSingleton<PodCidrReconciler>().AddSingleton<AgentReadiness>()
        .AddSingleton(s =>
        {
            var underlay = s.Create<UnderlayWatch>();
            s.GetRequiredService<HostNetworkWatch>().Changed += underlay.Wake;
            return underlay;
        })
        .AddSingleton<RouteConflictGate>().AddSingleton<NodeView>()
        // Values that change while the agent runs.
        .AddSingleton<Func<NodeState>>(s =>
        {
            // Work that is still queued when the agent stops may call it after the services are disposed.
            var projection = s.GetRequiredService<NodeProjection>();
            return () => projection.State;
        })
        .AddSingleton<Func<Readiness>>(s => s.GetRequiredService<AgentReadiness>().Check)
        .AddSingleton<BasicReadiness>(s => s.GetRequiredService<AgentReadiness>().CheckBasic);

    private static IServiceCollection AddEntities(this IServiceCollection services) => services
        .AddSingleton<JournalHealth>().AddSingleton<AgentTelemetry>()
        .AddSingleton(s =>
        {
            var (node, projection) = (s.GetRequiredService<NodeParameters>(), s.GetRequiredService<NodeProjection>());
            var options = new HostOptions
            {
                Writer = node.Options.NodeName.Value, Incarnation = s.GetRequiredService<AgentIdentity>().Incarnation, SnapshotEvery = node.SnapshotEvery,
                MaxFormatLevel = () => projection.Journal.Level,
            };
            var host = new EntityHost(
                options, NodeEvents.Catalog, projection.Clock, s.GetRequiredService<TimeProvider>(), s.GetRequiredService<AgentTelemetry>());
            host.Register(new Port(), projection.Journal);
            host.Register(new AddressPool(), projection.Journal);
            host.Register(new Bridge(), projection.Journal);
            host.Register(new Tunnel(), projection.Journal);
            host.Register(new NodeNetworks(), projection.Journal);
            host.Register(new FlowRecorder(), projection.Journal);
            host.Register(new AgentLifecycle(), projection.Journal);
            host.Register(new ClusterObserver(), projection.Journal);
            return host;
        })
        .AddSingleton<IEntityHost>(s => s.GetRequiredService<EntityHost>())
        .AddSingleton(s =>
        {
            var (journal, health, metrics) = (s.Create<JournalMaintenance>(), s.GetRequiredService<JournalHealth>(), s.GetService<NodeMetrics>());
            s.GetRequiredService<NodeProjection>().Changed += health.WriteSucceeded;
            s.GetRequiredService<AgentTelemetry>().ClockStepDetected += offset => journal.Record(new NodeEvent.ClockStepped(offset));
            // The node's entity retries writing this event, and the first success shows that the disk has recovered.
            health.Failed += reason => journal.Record(new NodeEvent.JournalUnwritable(reason));
            health.Failed += _ => metrics?.SetJournalWritable(false);
            health.Recovered += () => metrics?.SetJournalWritable(true);
            return journal;
        });

    private static IServiceCollection AddReconcilers(this IServiceCollection services) => services
        .AddSingleton(s => AgentFeature.NewFlowPlan(s.GetRequiredService<NodeOptions>()))
        .AddSingleton(s =>
        {
            var options = s.GetRequiredService<NodeOptions>();
            return new Reconciler(s.GetRequiredService<ISwitch>(), s.GetRequiredService<NodeProjection>(), s.GetRequiredService<FlowPlan>(),
                s.GetRequiredService<IEntityHost>(), s.GetRequiredService<WorkQueues>(), s.GetRequiredService<AgentTelemetry>())
            {
                RepairsDrift = options.RepairsDrift,
                AuditInterval = options.AuditInterval,
                UsesBfd = options.UsesBfd,
            };
        })
        .AddSingleton(s =>
        {
            var options = s.GetRequiredService<NodeOptions>();
            return new GatewayReconciler(s.GetRequiredService<IKernel>(), s.GetRequiredService<NodeProjection>(), s.GetRequiredService<Reconciler>(),
                options.NoMasqueradeCidrs,
                [.. AgentFeature.All.Select(feature => feature.NewHostSetup(options)).OfType<HostSetupFactory>()],
                s.GetRequiredService<TimeProvider>(), s.GetLogger<GatewayReconciler>());
        })
        .AddSingleton<LocalBlocks>().AddSingleton<NetworkReconciler>()
        .AddSingleton<LinkReconciler>().AddSingleton<PodMtuReconciler>().AddSingleton<HostNetworkWatch>()
        .AddSingleton<SolicitNeighbors>(s => s.GetRequiredService<IKernel>().SolicitNeighborsAsync)
        .AddSingleton<NeighborWarmer>().AddSingleton<NodeReconcilers>()
        .AddSingleton<IPortDriverObserver>(s => s.GetRequiredService<AgentTelemetry>())
        .AddSingleton<Sandboxes>().AddSingleton<PodLinkQueue>().AddSingleton<AttachmentSteps>().AddSingleton<IPortDriver, PodPortDriver>();

    /// <summary>Registers the monitoring of the host's addresses and conntrack table.</summary>
    public static IServiceCollection AddHostWatch(this IServiceCollection services) => services.AddPart<HostWatch>().AddStatus<HostWatch>()
        .AddSingleton<Func<ConntrackLoad?>>(s => () => s.GetRequiredService<HostWatch>().Conntrack);

    /// <summary>Registers the node's cluster membership and stream followers.</summary>
    public static IServiceCollection AddCluster(this IServiceCollection services) => services
        .AddSingleton<ClusterFeatures>().AddPart<NodeDependencies>().AddStatus<NodeDependencies>()
        .AddSingleton<RebuildStatus>().AddStatus<RebuildStatus>().AddSingleton<IMetricSource>(s => s.GetRequiredService<RebuildStatus>())
        .AddPart(s =>
        {
            var (access, readiness) = (s.GetRequiredService<ClusterAccess>(), s.GetRequiredService<AgentReadiness>());
            return new ClusterLink(
                access, s.GetRequiredService<NodeParameters>(), s.Create<LocalNodeServices>(), s.GetRequiredService<AgentIdentity>().Incarnation,
                s.GetRequiredService<ClusterFeatures>(), s.GetService<IKubernetesLink>(), () =>
                {
                    readiness.NeedsCidrConfirmation = false;
                    access.MarkCidrsConfirmed();
                }, s.GetRequiredService<TimeProvider>(), s.GetRequiredService<ILoggerFactory>())
            {
                Dependencies = s.GetRequiredService<NodeDependencies>(),
                Placement = s.GetService<SingletonPlacement>(),
                ReachableAgents = s.GetService<ReachableAgents>(),
            };
        })
        .AddSingletonController((s, leaderTerm) => new VirtualNetworkController(leaderTerm,
            s.GetServices<Func<INetworkObjects>>().ToList() is [_, ..] factories
                ? new CompositeNetworkObjects([.. factories.Select(create => create())])
                : null));

    private static ClusterAccess CreateClusterAccess(IServiceProvider s)
    {
        var (node, directory) = (s.GetRequiredService<NodeParameters>(), s.GetRequiredService<StateDirectory>());
        var loop = s.GetRequiredKeyedService<EventLoop>(StoreLoop);
        return new ClusterAccess(() => node.Options.ClusterStore.Open(node.Options.ClusterName, s.GetRequiredService<TimeProvider>(), loop),
            directory.RaiseIncarnation, () => SaveBootConfirmation(directory, node.BootId, s.GetLogger<ClusterLink>()),
            new CheckpointFiles(directory.Path, s.GetLogger<CheckpointFiles>()));
    }

    private static void SaveBootConfirmation(StateDirectory directory, string bootId, ILogger log)
    {
        try
        {
            directory.MarkCidrsConfirmed(bootId);
        }
        catch (IOException e)
        {
            log.LogWarning("the cluster store's confirmation of this node's pod CIDRs could not be saved, so the next start asks again: {Reason}", e.Message);
        }
    }

    private static LinuxKernel OpenKernel(IServiceProvider services)
    {
        var (options, log) = (services.GetRequiredService<NodeOptions>(), services.GetLogger<LinuxKernel>());
        var sysctl = new Sysctl(options.SysctlDir);
        try
        {
            // Check this now: otherwise nothing would fail before the first pod.
            sysctl.DemandWritable("net/ipv4/ip_forward");
        }
        catch (SystemCallException e)
        {
            throw new AgentException($"--sysctl-dir {options.SysctlDir}: {e.Message}; in a container, mount the host's /proc/sys/net at "
                + "DIR/net and set --sysctl-dir to DIR", e);
        }
        try
        {
            return new LinuxKernel(options.DatapathType == "netdev", sysctl, log, services.GetRequiredService<BeforeSysctlChange>().Invoke);
        }
        catch (NetlinkException e)
        {
            throw new AgentException($"{e.Message}; the agent needs the capability NET_ADMIN", e);
        }
    }

    private static BeforeSysctlChange OpenSysctlBackup(IServiceProvider services)
    {
        var backup = new SysctlBackup(services.GetRequiredService<StateDirectory>().Path, services.GetRequiredService<NodeParameters>().BootId);
        var log = services.GetLogger<LinuxKernel>();
        return change => RecordSysctl(backup, change, log);
    }

    private static void RecordSysctl(SysctlBackup backup, SysctlChange change, ILogger log)
    {
        try
        {
            backup.RecordOriginal(change);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.LogWarning("the previous value of {Sysctl} could not be saved, so uninstalling will not restore it: {Reason}", change.Name, e.Message);
        }
    }
}
