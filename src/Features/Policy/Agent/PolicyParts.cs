using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.CniServer;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Kubernetes;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Kubernetes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.Policy.Agent;

internal static class PolicyParts
{
    /// <summary>Applies the cluster's policies to this node's pods. An ADD waits until its pod's policies are known.</summary>
    public static IServiceCollection AddPolicies(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var (kubernetes, cluster) = (s.GetRequiredService<KubernetesLink>(), s.GetRequiredService<ClusterLink>());
            var (reconciler, metrics) = (s.GetRequiredService<Reconciler>(), s.GetService<NodeMetrics>());
            var others = s.GetService<AgentRemoting>() is { } remoting ? new RemotePeers(remoting, () => cluster.Singleton) : null;
            var policies = new PolicyFollower(s.GetRequiredService<IKubernetesApi>(), kubernetes.Pods, s.GetRequiredService<NodeOptions>(),
                s.GetRequiredService<NodeFold>(), s.GetRequiredService<IEntityHost>(), others, s.GetRequiredService<TimeProvider>(),
                s.GetRequiredService<ILoggerFactory>(), s.GetRequiredService<Func<double>>())
            {
                Closed = (pod, message) => kubernetes.Report(pod, PolicyFollower.PodClosed, message),
                IsSingleton = () => cluster.IsSingleton,
                Listener = s.GetService<IPolicyObjectListener>(),
                Applied = metrics is null ? null : took => PolicyMetrics.ChangeSeconds(metrics).Observe(took.TotalSeconds),
            };
            reconciler.Reconciled += () => policies.Reconciled(reconciler.ReconciledOrdering);
            return policies;
        })
        .AddSingleton<IAddStep, PolicyAddStep>()
        .AddStatus<PolicyFollower>()
        .AddSingleton(RefusableKind.Of(NetworkPolicyObject.Resource)).AddSingleton(RefusableKind.Of(ClusterNetworkPolicyObject.Resource))
        .AddSingleton(RefusableKind.Of(MultiNetworkPolicyObject.Resource))
        .AddPolicyStatus();

    /// <summary>Turns policies off, and discards the policy state of a previous agent.</summary>
    public static IServiceCollection AddNoPolicies(this IServiceCollection services) => services.AddPart<PolicyCleanup>().AddPolicyStatus();

    private static IServiceCollection AddPolicyStatus(this IServiceCollection services) => services
        .AddSingleton<PolicyStatistics>()
        .AddSingleton<IMetricSource, PolicyMetrics>()
        .AddSingleton<IAdminRoutes>(s => new PolicyRoutes(s.GetRequiredService<EventLoop>(), s.GetRequiredService<NodeReader>(), s.GetService<IPolicyDryRun>())
        {
            Follower = s.GetService<PolicyFollower>(),
            Statistics = s.GetRequiredService<PolicyStatistics>(),
            Connections = s.GetService<ClusterConnections>(),
        });

    /// <summary>Writes the packets that policies drop to the agent's log.</summary>
    public static IServiceCollection AddDropLog(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var names = s.GetRequiredService<RemotePodNames>();
            var drops = new DropLog(s.GetRequiredService<Func<Entities.NodeState>>(), s.GetRequiredService<TimeProvider>(), s.GetLogger<DropLog>())
            {
                PodAt = async (node, network, address, cancellationToken) =>
                {
                    var now = s.GetRequiredService<TimeProvider>().GetUtcNow();
                    await names.FetchAsync([(network, new TrafficEnd(address, TrafficEndKind.Pod, node), now)], cancellationToken);
                    return names.Find(network, address, now, now)?.ToString();
                },
            };
            s.GetRequiredService<OvsSwitch>().PacketReceived += drops.Take;
            return drops;
        });
}

/// <summary>Runs the <see cref="ListeningPortScanner"/>.</summary>
internal sealed class ListeningPortWatch(NodeFold fold, FlowPlan flows, Reconciler reconciler, OvsSwitch ovs, TimeProvider time) : IAgentPart
{
    private readonly ListeningPortScanner _scanner = new(fold, flows, reconciler, ovs.CountFlowsAsync, ListeningPortScanner.Read, time);

    public Task RunAsync(CancellationToken cancellationToken) => _scanner.RunAsync(cancellationToken);
}
