using System.Collections.Immutable;
using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Cluster.Tools.Client;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using Fabric.Actors;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Fabric.Remoting;

/// <summary>One incarnation of an agent's clustered actor system, from its start until it leaves the cluster or is downed.</summary>
/// <remarks>
/// A downed actor system can't rejoin, so the agent creates a new one each time, and shares nothing between it and the entity actors. Akka.Hosting runs it in
/// a separate service container: in the agent's own host, downing the system would stop the agent.
/// </remarks>
internal sealed class ClusterSystem : IAsyncDisposable
{
    public const string Name = "fabric";

    // Cached, because parsing Akka's configuration dominates the startup time.
    private static readonly Config s_config = ConfigurationFactory
        .FromResource("Fabric.Remoting.cluster.conf", typeof(ClusterSystem).Assembly)
        .WithFallback(ClusterClientReceptionist.DefaultConfig())
        .WithFallback(DistributedPubSub.DefaultConfig());

    private readonly ServiceProvider _services;
    private readonly ClusterThread _thread;

    private ClusterSystem(ServiceProvider services, ClusterThread thread, ActorSystem system) => (_services, _thread, System) = (services, thread, system);

    public ActorSystem System { get; }

    public AkkaCluster Cluster => AkkaCluster.Get(System);

    /// <exception cref="InvalidOperationException">Startup failed: the port is in use, or one of the agent's actors failed.</exception>
    public static async Task<ClusterSystem> StartAsync(
        ClusterSystemOptions options, Setup transport, ImmutableArray<string> roles, CancellationToken cancellationToken)
    {
        var config = BuildConfig(options, roles);
        var services = new ServiceCollection()
            .AddLogging()
            .AddSingleton<IHostApplicationLifetime>(new SystemLifetime())
            .AddAkka(Name, builder =>
            {
                builder.AddHocon(config, HoconAddMode.Prepend).AddSetup(transport).AddSetup(new LogSetup(options.Log));
                options.Configure(builder);
            })
            .BuildServiceProvider();
        var thread = new ClusterThread(
            e => options.Log(new Error(e, Name, typeof(ClusterThread), "a scheduled action failed")), config.GetTimeSpan("akka.scheduler.tick-duration"));
        try
        {
            // Create the system before Akka.Hosting starts, which would print a creation failure on every retry.
            var system = LoopActorSystem.Create(thread, thread.Time, options.Log, services.GetRequiredService<ActorSystem>);
            foreach (var service in services.GetServices<IHostedService>())
                await service.StartAsync(cancellationToken);
            thread.OnSystemStarted();
            return new ClusterSystem(services, thread, system);
        }
        catch (Exception e)
        {
            await services.DisposeAsync();
            await thread.DisposeAsync();
            cancellationToken.ThrowIfCancellationRequested();
            // Akka wraps the root cause in several uninformative exceptions.
            var cause = e;
            while (cause.InnerException is { } inner)
                cause = inner;
            throw new InvalidOperationException($"the Akka cluster system failed to start: {cause.Message}", e);
        }
    }

    /// <summary>Leaves the cluster gracefully, which takes seconds, and terminates the system. Idempotent.</summary>
    /// <param name="whenAlone">Completes when no other member remains to be notified. The system is then aborted immediately.</param>
    public async Task LeaveAsync(Task whenAlone)
    {
        var leaving = CoordinatedShutdown.Get(System).Run(CoordinatedShutdown.ClusterLeavingReason.Instance);
        if (await Task.WhenAny(leaving, whenAlone) != leaving)
            ((ExtendedActorSystem)System).Abort();
        await System.WhenTerminated;
    }

    public async ValueTask DisposeAsync()
    {
        await LeaveAsync(Task.Delay(Timeout.InfiniteTimeSpan));
        await _services.DisposeAsync();
        await _thread.DisposeAsync();
    }

    private static Config BuildConfig(ClusterSystemOptions options, ImmutableArray<string> roles)
    {
        var hocon = $"akka.cluster.roles = [{string.Join(", ", roles.Select(r => $"\"{r}\""))}]\n"
            + $"akka.cluster.split-brain-resolver.stable-after = {StableAfter(options.MaxMembers).TotalMilliseconds:0}ms\n";
        if (!options.TrustedPaths.IsEmpty)
        {
            var paths = s_config.GetStringList("akka.remote.trusted-selection-paths").Concat(options.TrustedPaths);
            hocon += $"akka.remote.trusted-selection-paths = [{string.Join(", ", paths.Select(p => $"\"{p}\""))}]\n";
        }
        var config = ConfigurationFactory.ParseString(hocon).WithFallback(s_config);
        return options.Overrides is null ? config : options.Overrides.WithFallback(config);
    }

    /// <summary>The split brain resolver's <c>stable-after</c>: 10 s times log10 of the cluster size, following Akka's documentation.</summary>
    internal static TimeSpan StableAfter(int members) => TimeSpan.FromSeconds(Math.Max(5, 10 * Math.Log10(members)));
}
