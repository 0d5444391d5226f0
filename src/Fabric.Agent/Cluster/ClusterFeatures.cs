using Fabric.Agent.Options;
using Fabric.Cluster;
using Fabric.Entities;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Agent.Cluster;

/// <summary>The stream followers, singleton controllers and address ranges that features have added, in registration order.</summary>
public sealed record ClusterFeatures(
    IEnumerable<StreamFollower> Followers, IEnumerable<SingletonControllerFactory> Controllers, IEnumerable<RangeOwnerFactory> RangeOwners);

public static class ClusterFeatureRegistration
{
    /// <summary>Registers a stream that every node follows. Its state is available from the service <see cref="StreamFollower{TState}"/>.</summary>
    public static IServiceCollection AddClusterStream<TState>(
        this IServiceCollection services, ClusterStream<TState> stream, FollowedStream<TState>? history = null,
        Func<NodeParameters, NodeState, TState?>? inUse = null)
        where TState : class => services
        .AddSingleton(s => new StreamFollower<TState>(stream.Entity, stream.Id(s.GetRequiredService<NodeOptions>().ClusterName), history,
            state => inUse?.Invoke(s.GetRequiredService<NodeParameters>(), state)))
        .AddSingleton<StreamFollower>(s => s.GetRequiredService<StreamFollower<TState>>());

    /// <summary>Registers a controller that runs only on the leader. It is created each time a node becomes the leader.</summary>
    public static IServiceCollection AddSingletonController(
        this IServiceCollection services, Func<IServiceProvider, LeaderTerm, ISingletonController> create) =>
        services.AddSingleton<SingletonControllerFactory>(s => term => create(s, term));

    /// <summary>Registers a task that runs while this node is the leader, independently of the reconciliation rounds. It starts again in each term.</summary>
    public static IServiceCollection AddLeaderTask(this IServiceCollection services, Func<IServiceProvider, CancellationToken, Task> run) =>
        services.AddSingletonController((s, _) => new LeaderTask(token => run(s, token)));

    private sealed class LeaderTask(Func<CancellationToken, Task> run) : ISingletonController
    {
        public Task WatchAsync(CancellationToken cancellationToken) => run(cancellationToken);

        public Task<TimeSpan?> ReconcileAsync(CancellationToken cancellationToken) => Task.FromResult<TimeSpan?>(null);
    }
}
