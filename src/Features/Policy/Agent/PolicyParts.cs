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
            var peerSource = s.GetService<AgentRemoting>() is { } remoting ? new RemotePeers(remoting, () => cluster.Leader) : null;
            var policies = new PolicyFollower(s.GetRequiredService<IKubernetesApi>(), kubernetes.Pods, s.GetRequiredService<NodeOptions>(),
                s.GetRequiredService<NodeProjection>(), s.GetRequiredService<IEntityHost>(), peerSource, s.GetRequiredService<WorkQueues>(),
                s.GetRequiredService<ILoggerFactory>(), s.GetRequiredService<Func<double>>(), s.GetService<IUnjournalledSlices>())
            {
                OnPodClosed = (pod, message) => kubernetes.Report(pod, PolicyFollower.PodClosedReason, message),
                IsLeader = () => cluster.IsLeader,
                Listener = s.GetService<IPolicyObjectListener>(),
                OnApplied = metrics is null ? null : elapsed => PolicyMetrics.ChangeSeconds(metrics).Observe(elapsed.TotalSeconds),
            };
            reconciler.Reconciled += () => policies.OnReconciled(reconciler.ReconciledOrdering);
            return policies;
        })
        .AddSingleton<IAddStep, PolicyAddStep>()
        .AddStatus<PolicyFollower>()
        .AddSingleton(FlowOwnerKind.Of(NetworkPolicyObject.Resource)).AddSingleton(FlowOwnerKind.Of(ClusterNetworkPolicyObject.Resource))
        .AddSingleton(FlowOwnerKind.Of(MultiNetworkPolicyObject.Resource))
        .AddSingleton(FlowOwnerKind.Of(TrafficPolicyObject.Resource)).AddSingleton(FlowOwnerKind.Of(ClusterTrafficPolicyObject.Resource))
        .AddPolicyStatus();

    /// <summary>Turns policies off, and discards the policy state of a previous agent.</summary>
    public static IServiceCollection AddPolicyCleanup(this IServiceCollection services) => services.AddPart<PolicyCleanup>().AddPolicyStatus();

    private static IServiceCollection AddPolicyStatus(this IServiceCollection services) => services
        .AddSingleton<PolicyStatistics>()
        .AddSingleton<IMetricSource, PolicyMetrics>()
        .AddSingleton<IAdminRoutes>(s => new PolicyRoutes(s.GetRequiredService<EventLoop>(), s.GetRequiredService<NodeReader>())
        {
            Follower = s.GetService<PolicyFollower>(),
            Statistics = s.GetRequiredService<PolicyStatistics>(),
            Connections = s.GetService<IConnectionRecords>(),
        });

    /// <summary>Writes the packets that policies drop to the agent's log.</summary>
    public static IServiceCollection AddDropLog(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var names = s.GetRequiredService<RemotePodNames>();
            var drops = new DropLog(s.GetRequiredService<Func<Entities.NodeState>>(), s.GetRequiredService<TimeProvider>(), s.GetLogger<DropLog>())
            {
                FindRemotePod = async (node, network, address, cancellationToken) =>
                {
                    var now = s.GetRequiredService<TimeProvider>().GetUtcNow();
                    await names.FetchAsync([(network, new TrafficEnd(address, TrafficEndKind.Pod, node), now)], cancellationToken);
                    return names.Find(network, address, now, now)?.ToString();
                },
            };
            s.GetRequiredService<OvsSwitch>().PacketReceived += drops.Enqueue;
            return drops;
        });
}

/// <summary>Runs the <see cref="ListeningPortScanner"/>.</summary>
internal sealed class ListeningPortWatch(NodeProjection projection, FlowPlan flows, Reconciler reconciler, OvsSwitch ovs, TimeProvider time) : IAgentPart
{
    private readonly ListeningPortScanner _scanner = new(projection, flows, reconciler, ovs.DumpFlowStatisticsAsync, ListeningPortScanner.Read, time);

    public Task RunAsync(CancellationToken cancellationToken) => _scanner.RunAsync(cancellationToken);
}
