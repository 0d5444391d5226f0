using System.Net;
using Fabric.Actors;
using Fabric.Archive;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Https;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Fabric.HistoryServer;

/// <param name="MetricsAddress">Serves metrics and the health check, without TLS.</param>
internal sealed record ServerOptions(IPEndPoint Address, IPEndPoint MetricsAddress, string TlsFolder, Retention Retention);

/// <summary>Puts the server together.</summary>
internal static class ServerHost
{
    /// <summary>Longer than the longest interval between an agent's uploads.</summary>
    private static readonly TimeSpan s_keepAlive = TimeSpan.FromMinutes(3);

    /// <exception cref="IOException">The certificates can't be read.</exception>
    public static WebApplication Build(ServerOptions options, IObjectStore store, TimeProvider time)
    {
        ArchiveTls.ForServer(options.TlsFolder);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning).AddFilter("Microsoft.Extensions.Hosting", LogLevel.Critical)
            .AddSimpleConsole(console => (console.SingleLine, console.UseUtcTimestamp, console.TimestampFormat) = (true, true, "yyyy-MM-ddTHH:mm:ssZ "));
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => Listen(kestrel, options));
        builder.Services.AddSingleton(store).AddSingleton(time).AddSingleton(options.Retention).AddSingleton<SegmentCatalog>().AddSingleton<NodeIndex>()
            .AddSingleton<ArchiveRetention>().AddSingleton<SegmentReceiver>().AddSingleton<SegmentMerger>().AddSingleton<ServerMetrics>()
            .AddSingleton<ArchiveApi>().AddSingleton<Maintenance>().AddHostedService(s => s.GetRequiredService<Maintenance>());
        var app = builder.Build();
        var (api, metrics) = (app.Services.GetRequiredService<ArchiveApi>(), app.Services.GetRequiredService<ServerMetrics>());
        // The handshake has verified the certificate, and the other port has none.
        app.Run(context => context.Connection.ClientCertificate is null ? ServeMonitoringAsync(context, metrics) : api.HandleAsync(context));
        return app;
    }

    private static void Listen(KestrelServerOptions kestrel, ServerOptions options)
    {
        (kestrel.AddServerHeader, kestrel.Limits.MaxRequestBodySize, kestrel.Limits.KeepAliveTimeout) = (false, Segment.MaxBytes, s_keepAlive);
        kestrel.ConfigureEndpointDefaults(listen => listen.Protocols = HttpProtocols.Http1);
        // Each connection reads the certificates again, because they may have been renewed.
        kestrel.Listen(options.Address,
            listen => listen.UseHttps(new TlsHandshakeCallbackOptions { OnConnection = _ => new(ArchiveTls.ForServer(options.TlsFolder)) }));
        kestrel.Listen(options.MetricsAddress);
    }

    private static Task ServeMonitoringAsync(HttpContext context, ServerMetrics metrics)
    {
        context.Response.ContentType = "text/plain; version=0.0.4";
        if (context.Request.Path == "/metrics")
            return metrics.WriteAsync(context.Response.Body, context.RequestAborted);
        // The storage does not count: a server that stays reachable can tell the agents what is wrong with it.
        context.Response.StatusCode = context.Request.Path == "/healthz" ? StatusCodes.Status200OK : StatusCodes.Status404NotFound;
        return Task.CompletedTask;
    }
}
