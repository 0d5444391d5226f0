using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Cluster.Kubernetes;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.CniServer;
using Fabric.Node.Compatibility.Linen;
using Fabric.Node.Compatibility.OvsCni;
using Fabric.Node.Endpoints;
using Fabric.Node.Install;
using Fabric.Node.Options;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Agent;

/// <summary>The parts that every agent has, and that its features ask for.</summary>
internal static class ControlPlane
{
    private const string StoreLoop = "cluster store";

    /// <summary>This machine's kernel, Open vSwitch and cluster store.</summary>
    public static IServiceCollection AddMachine(this IServiceCollection services) => services
        .AddSingleton<IKernel>(OpenKernel)
        .AddSingleton<IFloatingAddresses>(OpenFloatingAddresses)
        .AddSingleton<IMachineProbe>(s => new IcmpProbe(s.GetRequiredService<TimeProvider>(), s.GetRequiredService<AgentLog>().Warn))
        .AddSingleton(s =>
        {
            var (options, log) = (s.GetRequiredService<NodeOptions>(), s.GetRequiredService<AgentLog>());
            return new OvsSwitch(options.OvsDb, options.OvsRunDir, s.GetRequiredService<TimeProvider>(), log.Warn)
            {
                SFlowTargets = options.SFlowTargets,
                TakeOver = LinenBridges.TakeOverAsync,
            };
        })
        .AddSingleton<ISwitch>(s => s.GetRequiredService<OvsSwitch>())
        .AddSingleton<IUserBridges>(s =>
        {
            var options = s.GetRequiredService<NodeOptions>();
            return new OvsUserBridges(options.OvsDb, options.NodeName, s.GetRequiredService<TimeProvider>());
        })
        // A store call may block on another process's transaction; the control plane must not.
        .AddKeyedSingleton(StoreLoop, (s, _) =>
        {
            var log = s.GetRequiredService<AgentLog>();
            return new EventLoop(StoreLoop, e => log.Error("unexpected failure in the cluster store", e));
        })
        .AddSingleton(AccessCluster)
        .AddSingleton<UnderlayWatch>();

    /// <summary>The node's entities, what they keep in step, and the answers to CNI calls.</summary>
    public static IServiceCollection AddControlPlane(this IServiceCollection services) => services
        .AddSingleton(s =>
        {
            var (node, directory) = (s.GetRequiredService<NodeParameters>(), s.GetRequiredService<StateDirectory>());
            var core = s.Make<NodeCore>(directory.Incarnation, (Func<bool>)(() => directory.IsBootConfirmed(node.BootId)));
            core.OvsCalls.Cache = new OvsCache(OvsCache.Folder, s.GetRequiredService<AgentLog>());
            core.HostNetworkChanged += s.GetRequiredService<UnderlayWatch>().Wake;
            return core;
        })
        .AddSingleton(s => s.GetRequiredService<NodeCore>().Host)
        .AddSingleton<IEntityHost>(s => s.GetRequiredService<NodeCore>().Host)
        .AddSingleton(s => s.GetRequiredService<NodeCore>().Reconciler)
        .AddSingleton(s => s.GetRequiredService<NodeCore>().Gateway)
        .AddSingleton(s => s.GetRequiredService<NodeCore>().Networks)
        .AddSingleton(s => s.GetRequiredService<NodeCore>().Cni)
        // What is asked anew each time: the node's state, whether ADD can be served, what the CNI service goes by, and chance.
        .AddSingleton<Func<Entities.NodeState>>(s => () => s.GetRequiredService<NodeFold>().State)
        .AddSingleton<Func<Readiness>>(s => s.GetRequiredService<NodeCore>().Readiness.Now)
        .AddSingleton<Func<CniSettings>>(s => s.GetRequiredService<NodeCore>().Settings)
        .AddSingleton<Func<double>>(Random.Shared.NextDouble)
        .AddSingleton<NodeView>()
        .AddSingleton(s => s.Make<NodeReader>(s.GetRequiredService<NodeView>(), s.GetRequiredService<StateDirectory>().JournalPath));

    /// <summary>What pods' connections depend on beside Fabric.</summary>
    public static IServiceCollection AddHostWatch(this IServiceCollection services) => services.AddPart<HostWatch>().AddFacts<HostWatch>();

    /// <summary>This node's part in the cluster.</summary>
    public static IServiceCollection AddCluster(this IServiceCollection services) => services
        .AddSingleton<ClusterFeatures>()
        .AddPart(s => s.GetRequiredService<NodeCore>().LinkTo(s.GetRequiredService<ClusterAccess>(), s.GetRequiredService<ClusterFeatures>(),
            s.GetService<IKubernetesPart>(), s.GetService<SingletonPlacement>(), s.GetService<HeardAgents>()))
        .AddSingletonController((s, term) => new VirtualNetworkController(term,
            s.GetServices<Func<INetworkObjects>>().ToList() is [_, ..] kinds ? new AllNetworkObjects([.. kinds.Select(follow => follow())]) : null));

    private static ClusterAccess AccessCluster(IServiceProvider s)
    {
        var (node, directory) = (s.GetRequiredService<NodeParameters>(), s.GetRequiredService<StateDirectory>());
        var loop = s.GetRequiredKeyedService<EventLoop>(StoreLoop);
        return new ClusterAccess(() => node.Options.ClusterStore.Open(node.Options.ClusterName, s.GetRequiredService<TimeProvider>(), loop),
            directory.RaiseIncarnation, () => Confirm(directory, node.BootId, s.GetRequiredService<AgentLog>()));
    }

    private static void Confirm(StateDirectory directory, string bootId, AgentLog log)
    {
        try
        {
            directory.ConfirmBoot(bootId);
        }
        catch (IOException e)
        {
            log.Warn($"that the cluster store confirmed this node's blocks could not be noted, the next start asks again: {e.Message}");
        }
    }

    private static LinuxKernel OpenKernel(IServiceProvider services)
    {
        var (options, log) = (services.GetRequiredService<NodeOptions>(), services.GetRequiredService<AgentLog>());
        var settings = new ChangedSettings(services.GetRequiredService<StateDirectory>().Path, services.GetRequiredService<NodeParameters>().BootId);
        var sysctl = new Sysctl(options.SysctlDir);
        try
        {
            // Check this now: otherwise nothing would fail before the first pod.
            sysctl.DemandWritable("net/ipv4/ip_forward");
        }
        catch (SystemCallException e)
        {
            throw new AgentException($"--sysctl-dir {options.SysctlDir}: {e.Message}; in a container, mount the host's /proc/sys/net at "
                + "DIR/net and name DIR here", e);
        }
        try
        {
            return new LinuxKernel(options.DatapathType == "netdev", sysctl, log.Warn, change => Note(settings, change, log));
        }
        catch (NetlinkException e)
        {
            throw new AgentException($"{e.Message}; the agent needs the capability NET_ADMIN", e);
        }
    }

    private static LinuxFloatingAddresses OpenFloatingAddresses(IServiceProvider services)
    {
        try
        {
            return new LinuxFloatingAddresses(services.GetRequiredService<NodeParameters>().Vteps, services.GetRequiredService<TimeProvider>(),
                services.GetRequiredService<AgentLog>().Warn);
        }
        catch (SystemCallException e)
        {
            throw new AgentException($"{e.Message}; the agent needs the capability NET_RAW", e);
        }
    }

    private static void Note(ChangedSettings settings, SysctlChange change, AgentLog log)
    {
        try
        {
            settings.WillChange(change);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            log.Warn($"what {change.Name} was before could not be noted, and uninstalling will not set it back: {e.Message}");
        }
    }
}
