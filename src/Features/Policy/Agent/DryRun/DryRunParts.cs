using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Options;
using Fabric.Kubernetes;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Policy.Agent;

internal static class DryRunParts
{
    /// <summary>Tests policies against the flow records before they are applied.</summary>
    public static IServiceCollection AddPolicyTests(this IServiceCollection services) => services
        .AddSingleton<IPolicyView>(s => s.GetRequiredService<PolicyFollower>())
        .AddSingleton(s =>
        {
            var cluster = s.GetRequiredService<ClusterLink>();
            return s.Create<ClusterConnections>(s.GetRequiredService<NodeOptions>().NodeName, (Func<ClusterStatus>)cluster.Read);
        })
        .AddSingleton<IPolicyDryRun>(s =>
        {
            var (loop, policies) = (s.GetRequiredService<EventLoop>(), s.GetRequiredService<PolicyFollower>());
            return new PolicyDryRun(s.GetRequiredService<IKubernetesApi>(), s.GetRequiredService<NodeOptions>().NodeName,
                () => loop.RunAsync(() => Task.FromResult(policies.WatchedObjects)), s.GetRequiredService<ClusterConnections>().ReadAllAsync,
                s.GetRequiredService<TimeProvider>());
        });
}
