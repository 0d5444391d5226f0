using System.Net;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Remoting;

internal static class RemotingFeature
{
    /// <summary>Makes this agent part of the agents' Akka cluster, which tracks which agents are alive and where the singletons should run.</summary>
    public static IServiceCollection AddRemoting(this IServiceCollection services) => services
        .AddSingleton<SingletonPlacement>()
        .AddSingleton<ReachableAgents>()
        .AddSingleton(s =>
        {
            var (options, node) = (s.GetRequiredService<NodeOptions>(), s.GetRequiredService<NodeParameters>());
            var link = s.GetRequiredService<ClusterLink>();
            return s.Create<AgentRemoting>(options.RemotingAddress ?? new IPEndPoint(node.Vteps[0].ToIPAddress(), NodeOptions.RemotingPort),
                link.LeaseAcquired, link.Changes);
        })
        .AddPart(s => s.Create<ObservationRecorder>(s.GetRequiredService<ClusterLink>().Changes, s.GetRequiredService<NodeOptions>().ClusterName));
}
