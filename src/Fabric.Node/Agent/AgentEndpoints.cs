using Fabric.Actors;
using Fabric.Agent.Cluster;
using Fabric.Agent.Endpoints;
using Fabric.Agent.Options;
using Fabric.Agent.Remoting;
using Fabric.Datapath;
using Fabric.History;
using Microsoft.Extensions.DependencyInjection;

namespace Fabric.Node.Agent;

/// <summary>The agent's HTTP endpoints: the admin socket, metrics, probes. A failed request never stops the agent.</summary>
internal sealed class AgentEndpoints : IAsyncDisposable
{
    private readonly List<IAsyncDisposable> _servers = [];

    private AgentEndpoints()
    {
    }

    /// <summary>Handles admin queries from other agents.</summary>
    public RemoteRequestHandler QueryHandler { get; private set; } = null!;

    /// <exception cref="AgentException">A socket or address can't be listened on; the message names its option.</exception>
    public static async Task<AgentEndpoints> OpenAsync(IServiceProvider services, CancellationToken cancellationToken)
    {
        var (options, time) = (services.GetRequiredService<NodeOptions>(), services.GetRequiredService<TimeProvider>());
        var (loop, journal) = (services.GetRequiredService<EventLoop>(), services.GetRequiredService<SqliteNodeJournal>());
        var (telemetry, reader) = (services.GetRequiredService<AgentTelemetry>(), services.GetRequiredService<NodeReader>());
        var (readiness, maintenance) = (services.GetRequiredService<AgentReadiness>(), services.GetRequiredService<JournalMaintenance>());
        var endpoints = new AgentEndpoints();
        try
        {
            Directory.CreateDirectory(Path.GetDirectoryName(options.AdminSocket)!);
            IAdminRoutes[] routes =
            [
                new StateRoutes(reader, journal),
                new JournalRoutes(reader, journal, new Verifier(reader.JournalPath, options.OvsDb, options.OvsRunDir, time), time),
                new OperationRoutes(loop, reader, services.GetRequiredService<ClusterLink>().Operations,
                    new JournalCompaction(options.JournalRetention, maintenance.CompactAsync), time),
                .. services.GetServices<IAdminRoutes>(),
            ];
            var admin = new AdminServer(routes, reader, telemetry, services.GetService<AgentRemoting>());
            endpoints.QueryHandler = admin.RemoteHandler;
            endpoints._servers.Add(admin);
            foreach (var listener in services.GetServices<IReadOnlyListener>())
                listener.Serve(admin.HandleReadOnlyAsync);
            await StartListenerAsync("--admin-socket", options.AdminSocket, () => admin.StartAsync(options.AdminSocket, cancellationToken));
            if (options.MetricsAddress is { } metricsAddress)
            {
                var server = new MetricsServer(reader, journal, services.GetRequiredService<NodeMetrics>(),
                    [new StateMetrics(), .. services.GetServices<IMetricSource>()], time, telemetry);
                endpoints._servers.Add(server);
                await StartListenerAsync("--metrics-address", $"{metricsAddress}", () => server.StartAsync(metricsAddress, cancellationToken));
            }
            if (options.HealthAddress is { } healthAddress)
            {
                var guard = services.GetRequiredService<OptionGuard>();
                var health =
                    new HealthServer(loop, new LoopProbe(loop, time), () => readiness.HasRecovered, () => guard.ApplyToReadiness(readiness.Check()), time);
                endpoints._servers.Add(health);
                await StartListenerAsync("--health-address", $"{healthAddress}", () => health.StartAsync(healthAddress, cancellationToken));
            }
            return endpoints;
        }
        catch
        {
            await endpoints.DisposeAsync();
            throw;
        }
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var endpoint in Enumerable.Reverse(_servers))
            await endpoint.DisposeAsync();
    }

    private static async Task StartListenerAsync(string option, string value, Func<Task> start)
    {
        try
        {
            await start();
        }
        catch (Exception e) when (e is HttpSocketException or IOException or UnauthorizedAccessException)
        {
            throw new AgentException($"{option} {value}: {e.Message}", e);
        }
    }
}
