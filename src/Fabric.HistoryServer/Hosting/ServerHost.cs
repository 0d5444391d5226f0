using System.Net;
using System.Net.Security;
using Fabric.Actors;
using Fabric.Archive;
using Fabric.CommandLine.Output;
using Fabric.Kubernetes;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <param name="MetricsAddress">Serves metrics and the health check, without TLS.</param>
/// <param name="Users">The options of the API for users' queries; null if the server only serves agents.</param>
internal sealed record ServerOptions(IPEndPoint Address, IPEndPoint MetricsAddress, string TlsFolder, Retention Retention, UserApiOptions? Users = null)
{
    /// <summary>Whether an agent must prove its node with a token.</summary>
    public bool VerifiesNodes { get; init; }

    /// <summary>Whether the server fills the Secrets from which its folder and the agents' are mounted.</summary>
    public bool CreatesCertificates { get; init; }
}

/// <summary>Builds the history server's web application and its listeners.</summary>
internal static class ServerHost
{
    /// <summary>Longer than the longest interval between an agent's uploads.</summary>
    private static readonly TimeSpan s_keepAlive = TimeSpan.FromMinutes(3);

    /// <param name="api">Null without Kubernetes.</param>
    /// <exception cref="IOException">The certificates can't be read.</exception>
    public static WebApplication Build(ServerOptions options, IObjectStore store, IKubernetesApi? api, TimeProvider time)
    {
        var tls = new ArchiveTls(options.TlsFolder, time);
        if (!options.CreatesCertificates)
            tls.Load();
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning).AddFilter("Microsoft.Extensions.Hosting", LogLevel.Critical).EscapeMessages()
            .AddSimpleConsole(console => (console.SingleLine, console.UseUtcTimestamp, console.TimestampFormat) = (true, true, "yyyy-MM-ddTHH:mm:ssZ "));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => Listen(kestrel, options));
        builder.Services.AddSingleton(store).AddSingleton(time).AddSingleton(options).AddSingleton(options.Retention).AddSingleton(tls)
            .AddSingleton<SegmentCatalog>().AddSingleton<NodeIndex>().AddSingleton<CertificateMonitor>().AddSingleton<ServerHealth>().AddSingleton<RefusalLog>()
            .AddSingleton<ArchiveRetention>().AddSingleton<SegmentReceiver>().AddSingleton<SegmentMerger>().AddSingleton<ServerMetrics>()
            .AddSingleton<ArchiveApi>().AddSingleton<Maintenance>().AddHostedService(s => s.GetRequiredService<Maintenance>());
        if (api is not null)
            builder.Services.AddSingleton(api);
        if (options.VerifiesNodes)
            builder.Services.AddSingleton<NodeAuthorizer>().AddSingleton<ReadAuthorizer>();
        if (options.CreatesCertificates)
            builder.Services.AddSingleton<CertificateSecrets>();
        if (options.Users is { } users)
            AddUsers(builder.Services, users);

        var app = builder.Build();
        app.Run(context => context.Features.GetRequiredFeature<RequestDelegate>()(context));
        return app;
    }

    private static void AddUsers(IServiceCollection services, UserApiOptions users) => services
        .AddSingleton(users).AddSingleton(users.Limits).AddSingleton<AgentPresence>().AddSingleton<ApiServiceLease>()
        .AddSingleton<UserAuthorizer>().AddSingleton<UserQuotas>().AddSingleton<AgentProxy>().AddSingleton<QueryRunner>().AddSingleton<AuditLog>()
        .AddSingleton<UserApi>().AddSingleton<ApiRegistration>().AddHostedService(s => s.GetRequiredService<ApiRegistration>());

    private static void Listen(KestrelServerOptions kestrel, ServerOptions options)
    {
        (kestrel.AddServerHeader, kestrel.Limits.MaxRequestBodySize, kestrel.Limits.KeepAliveTimeout) = (false, Segment.MaxBytes, s_keepAlive);
        // The API server sends a header for each of a user's groups.
        (kestrel.Limits.MaxRequestHeaderCount, kestrel.Limits.MaxRequestHeadersTotalSize) = (5000, 512 << 10);
        var services = kestrel.ApplicationServices;
        var (archive, metrics) = (services.GetRequiredService<ArchiveApi>(), services.GetRequiredService<ServerMetrics>());
        var (tls, refusals) = (services.GetRequiredService<ArchiveTls>(), services.GetRequiredService<RefusalLog>());
        kestrel.Listen(options.Address, Serve(context => archive.HandleAsync(context, ArchiveCaller.Agent),
            client => tls.CreateServerOptions(ArchiveTls.AgentName, reason => refusals.RecordConnection("agents", client, reason))));
        kestrel.Listen(options.MetricsAddress, Serve(context => ServeMonitoringAsync(context, metrics), null));
        if (options.Users is null)
            return;

        var (users, registration) = (services.GetRequiredService<UserApi>(), services.GetRequiredService<ApiRegistration>());
        kestrel.Listen(options.Users.Address, Serve(users.HandleAsync, client => registration.CreateTlsOptions(
            reason => refusals.RecordConnection("the API server", client, reason))));
        kestrel.ListenUnixSocket(services.GetRequiredService<QueryRunner>().Socket, Serve(users.HandleChildRequestAsync, null));
    }

    /// <summary>Binds a handler to one listener, so that it gets only requests which that listener has authenticated.</summary>
    /// <param name="tls">Called for each connection with its client, because the certificates may have been renewed. Null for plain HTTP.</param>
    private static Action<ListenOptions> Serve(RequestDelegate handler, Func<EndPoint?, SslServerAuthenticationOptions>? tls) => listen =>
    {
        listen.Protocols = HttpProtocols.Http1;
        if (tls is not null)
            listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = handshake => new(tls(handshake.Connection.RemoteEndPoint)) });
        listen.Use(next => connection =>
        {
            connection.Features.Set(handler);
            return next(connection);
        });
    };

    private static Task ServeMonitoringAsync(HttpContext context, ServerMetrics metrics)
    {
        context.Response.ContentType = "text/plain; version=0.0.4";
        if (context.Request.Path == "/metrics")
            return metrics.WriteAsync(context.Response.Body, context.RequestAborted);
        // The health check ignores the storage, so that the server stays reachable and can report storage errors to the agents.
        context.Response.StatusCode = context.Request.Path == "/healthz" ? StatusCodes.Status200OK : StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    }
}
