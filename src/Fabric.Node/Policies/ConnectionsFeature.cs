using Fabric.Actors;
using Fabric.Datapath;
using Fabric.Entities;
using Fabric.Kubernetes;
using Fabric.Linux;
using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.Options;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Policies;

internal static class ConnectionsFeature
{
    /// <summary>A record of pods' connections, by which policies can be tested before they are applied.</summary>
    public static IServiceCollection AddConnectionRecord(this IServiceCollection services) => services
        .AddPart(s =>
        {
            var (options, policies) = (s.GetRequiredService<NodeOptions>(), s.GetRequiredService<PolicyFollower>());
            return new ConnectionRecorder(s.GetRequiredService<StateDirectory>().ConnectionsPath, options.NodeName, s.GetRequiredService<Func<NodeState>>(),
                () => policies.Pods, options.OvsRunDir, new Sysctl(options.SysctlDir), s.GetRequiredService<TimeProvider>(), s.GetRequiredService<AgentLog>());
        })
        .AddSingleton(s =>
        {
            var cluster = s.GetRequiredService<ClusterLink>();
            return s.Make<ClusterConnections>(s.GetRequiredService<NodeOptions>().NodeName, (Func<ClusterFacts>)cluster.Read);
        })
        .AddSingleton<IPolicyTrials>(s =>
        {
            var (loop, policies) = (s.GetRequiredService<EventLoop>(), s.GetRequiredService<PolicyFollower>());
            return new PolicyTrials(s.GetRequiredService<IKubernetesApi>(), s.GetRequiredService<NodeOptions>().NodeName,
                () => loop.RunAsync(() => Task.FromResult(policies.Followed)), s.GetRequiredService<ClusterConnections>().ReadAllAsync,
                s.GetRequiredService<TimeProvider>());
        });
}
