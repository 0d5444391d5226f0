using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Cluster;
using Fabric.Datapath;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Fabric.Linux;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.VirtualIps.Agent;

internal static class VirtualIpParts
{
    /// <summary>Announces the virtual IPs that are assigned to this node, and detects when another node can no longer announce its own.</summary>
    public static IServiceCollection AddVirtualIps(this IServiceCollection services) => services
        .AddClusterStream(ClusterAddresses.Stream, VirtualIpStreams.Addresses)
        .AddClusterStream(AddressAssignments.Stream, VirtualIpStreams.AddressAssignments)
        .AddSingleton<Func<LeaderTerm, IAddressObjects?>>(s => term => s.GetService<IKubernetesApi>() is not { } api ? null
            : new KubernetesAddressObjects(api, s.GetRequiredService<ServiceWatches>(),
                s.GetServices<Func<LeaderTerm, IAddressClaimSource>>().Select(create => create(term)),
                s.GetRequiredService<NodeOptions>().NodeName, s.GetRequiredService<WorkQueues>(), s.GetLogger<KubernetesAddressObjects>()))
        .AddSingletonController((s, term) => new AddressController(term, s.GetRequiredService<Func<LeaderTerm, IAddressObjects?>>()(term),
            s.GetRequiredService<NodeOptions>().VirtualIps.IgnoresExcludeLabel,
            s.GetService<ILanProber>() is { } prober ? new LanSurvey(term, prober, s.GetLogger<LanSurvey>()) : null))
        .AddSingleton(s => new RemoteAgents(s.GetService<AgentRemoting>(), s.GetRequiredService<NodeProjection>()))
        .AddSingleton(s =>
        {
            var remoting = s.GetService<AgentRemoting>();
            return new OtherAgents(() => remoting?.IsCutOff == true, new RemoteAssignments(s.GetRequiredService<RemoteAgents>()).QueryAsync);
        })
        .AddSingleton<RangeOwnerFactory>(entities => new VirtualIpRanges(entities))
        .AddSingleton<ClusterAssignments>()
        .AddSingleton<IAddressAssignments>(s => s.GetRequiredService<ClusterAssignments>())
        .AddSingleton(s =>
        {
            var reconciler = s.GetRequiredService<Reconciler>();
            return s.Create<AddressWatch>(s.GetRequiredService<NodeOptions>().NodeName, (Func<TimeSpan?>)(() => reconciler.OvsDowntime));
        })
        .AddSingleton<IVirtualIpAnnouncer, Layer2Announcer>()
        .AddPart(s => s.Create<VirtualIpSpeaker>(s.GetRequiredService<NodeOptions>().NodeName))
        .AddStatus<VirtualIpSpeaker>()
        .AddSingleton<IMetricSource>(s => s.GetRequiredService<VirtualIpSpeaker>())
        .AddSingleton<IAdminRoutes>(s =>
        {
            var cluster = s.GetRequiredService<ClusterAssignments>();
            return new AddressRoutes(s.GetRequiredService<NodeReader>(), () => (cluster.Addresses, cluster.Latest));
        });

    /// <summary>Publishes this node's interfaces, which the cluster uses to choose the nodes for an address.</summary>
    /// <param name="onNetworkChange">Registers a callback for changes of the host's links and addresses.</param>
    public static IServiceCollection AddInterfacePublisher(this IServiceCollection services, Action<IServiceProvider, Action> onNetworkChange) => services
        .AddPart(s =>
        {
            var publisher = new InterfacePublisher(LocalAddresses.ReadInterfaces, s.GetRequiredService<ClusterLink>().PublishInterfaces,
                s.GetRequiredService<TimeProvider>(), s.GetLogger<InterfacePublisher>());
            publisher.PublishNow();
            onNetworkChange(s, publisher.Wake);
            return publisher;
        });

    /// <summary>Probes the host's links for this node's leader term, and for other leaders.</summary>
    public static IServiceCollection AddLanProbes(this IServiceCollection services) => services
        .AddSingleton(s => new LinkProbe(NetworkNamespace.Own, s.GetRequiredService<TimeProvider>()))
        .AddSingleton<ILanProber>(s => s.Create<LanProber>(s.GetRequiredService<NodeOptions>().NodeName))
        .AddSingleton<IAdminRoutes, ProbeRoutes>();

    public static IServiceCollection AddAddressEvents(this IServiceCollection services) => services.AddLeaderTask((s, token) =>
    {
        var assignments = s.GetRequiredService<ClusterAssignments>();
        Func<(ClusterAddresses.State?, AddressAssignments.State?)> readState = () => (assignments.Addresses, assignments.State);
        return s.Create<AddressEventReporter>(s.GetRequiredService<NodeOptions>().NodeName, readState, assignments.Changes).RunAsync(token);
    });

    public static LinuxVirtualIpDriver OpenDriver(IServiceProvider services)
    {
        try
        {
            return new LinuxVirtualIpDriver(services.GetRequiredService<NodeParameters>().Vteps, services.GetRequiredService<TimeProvider>(),
                services.GetLogger<LinuxVirtualIpDriver>(), new Sysctl(services.GetRequiredService<NodeOptions>().SysctlDir),
                services.GetRequiredService<BeforeSysctlChange>());
        }
        catch (SystemCallException e)
        {
            throw new AgentException($"{e.Message}; the agent needs the capability NET_RAW", e);
        }
    }
}
