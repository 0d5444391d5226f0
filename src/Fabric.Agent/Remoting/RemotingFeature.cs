using System.Net;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Cluster;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Remoting;

internal static class RemotingFeature
{
    /// <summary>This agent as one of an Akka cluster of agents, which says who lives and where the singletons are to run.</summary>
    public static IServiceCollection AddRemoting(this IServiceCollection services) => services
        .AddSingleton<SingletonPlacement>()
        .AddSingleton<ReachableAgents>()
        .AddSingleton(s =>
        {
            var (options, node) = (s.GetRequiredService<NodeOptions>(), s.GetRequiredService<NodeParameters>());
            return s.Make<AgentRemoting>(options.RemotingAddress ?? new IPEndPoint(node.Vteps[0].ToNet(), NodeOptions.RemotingPort),
                s.GetRequiredService<ClusterLink>().Changes);
        })
        .AddPart(s => s.Make<ObservationRecorder>(s.GetRequiredService<ClusterLink>().Changes, s.GetRequiredService<NodeOptions>().ClusterName));
}
