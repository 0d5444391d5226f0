using System.Net;
using System.Net.Sockets;
using System.Runtime.InteropServices;
using Fabric.Cli;
using Fabric.CommandLine;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Ui.Journals;
using Fabric.Ui.Layout;
using Fabric.Ui.Map;
using Fabric.Ui.State;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;

namespace Fabric.Ui.Hosting;

/// <summary>Serves the web UI on the loopback address until the command is stopped.</summary>
internal static class UiServer
{
    /// <exception cref="CommandException">The port can't be bound, or no journal is available.</exception>
    public static async Task<int> RunAsync(UiRequest request, CancellationToken cancellationToken)
    {
        // Also stop when the terminal is closed.
        using var stopping = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            stopping.Cancel();
        });
        await ServeAsync(request, stopping.Token);
        return ExitCode.Ok;
    }

    private static async Task ServeAsync(UiRequest request, CancellationToken cancellationToken)
    {
        // Initialize the event catalog in parallel: that takes as long as opening the journals.
        _ = Task.Run(() => NodeHistory.Catalog, cancellationToken);
        await using var source = await JournalSource.OpenAsync(request, cancellationToken);
        // Reading begins while the web server starts.
        var cluster = new ClusterIndex(source);
        var firstRead = Task.Run(() => cluster.StatesAtAsync(null, cancellationToken), cancellationToken);
        var auth = new SessionAuthenticator();
        await using var app = await StartAsync(request.Port, cluster, auth, cancellationToken);
        ProgressLine.End();
        TextOutput.Stdout.Write($"{app.Urls.Single()}/?{SessionAuthenticator.TokenParameter}={auth.Token}\n");
        ProgressLine.WriteMessage("The link works once. Ctrl-C stops the web UI.");
        try
        {
            await firstRead;
            await Task.Run(() => cluster.WarmUpAsync(cancellationToken), cancellationToken);
            // Reading a day of history allocates several times the memory that the cached states need, so release the rest.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive);
            await source.FollowAsync(cancellationToken);
        }
        finally
        {
            // Don't wait for open browser connections to close.
            using var immediately = new CancellationTokenSource(TimeSpan.Zero);
            await app.StopAsync(immediately.Token);
        }
    }

    /// <param name="port">Null for the default port, or a free one if that is in use.</param>
    internal static async Task<WebApplication> StartAsync(int? port, ClusterIndex cluster, SessionAuthenticator auth, CancellationToken cancellationToken)
    {
        var app = Build(port ?? UiCommand.DefaultPort, cluster, auth);
        try
        {
            await app.StartAsync(cancellationToken);
            return app;
        }
        // Kestrel wraps an address-in-use error from bind(), but not one from listen(), nor other socket errors.
        catch (Exception e) when (e.GetBaseException() is SocketException error)
        {
            await app.DisposeAsync();
            var problem = error.SocketErrorCode == SocketError.AddressAlreadyInUse ? "is taken on this host" : $"can't be opened ({error.Message})";
            return port switch
            {
                null => await StartAsync(0, cluster, auth, cancellationToken),
                0 => throw new CommandException(ExitCode.Failure,
                    $"no port of 127.0.0.1 can be opened ({error.Message}): check that the loopback interface has this address", e),
                _ => throw new CommandException(ExitCode.Usage, $"port {port} {problem}: choose another with --port, or omit the option", e),
            };
        }
    }

    private static WebApplication Build(int port, ClusterIndex cluster, SessionAuthenticator auth)
    {
        // Use the empty builder, so that only the command line configures the server, not files or the environment.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = typeof(UiServer).Assembly.GetName().Name });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        builder.Logging.AddSimpleConsole().EscapeMessages().SetMinimumLevel(LogLevel.Warning)
            // Don't log startup failures, which are already reported as exceptions.
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.None);
        builder.Services.Configure<Microsoft.Extensions.Logging.Console.ConsoleLoggerOptions>(o => o.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddRouting();
        builder.Services.AddRazorComponents().AddInteractiveServerComponents();
        // ASP.NET creates a key at its start, by default in the user's home folder. No key is needed after this process.
        builder.Services.Configure<KeyManagementOptions>(keys =>
            (keys.XmlRepository, keys.XmlEncryptor) = (new InMemoryKeyRepository(), new NullXmlEncryptor()));
        builder.Services.AddSingleton(cluster.Journals).AddSingleton(cluster).AddSingleton<Timeline.TimelineReader>()
            .AddSingleton<Timeline.DenialMarks>().AddSingleton<Traffic.TrafficSource>()
            .AddSingleton<ConnectionReader>().AddSingleton<MapReader>().AddScoped<ViewState>();
        var app = builder.Build();
        app.UseRouting();
        app.Use(auth.AuthenticateAsync);
        app.UseAntiforgery();
        Assets.Map(app);
        app.MapRazorComponents<Document>().AddInteractiveServerRenderMode(o => o.ContentSecurityFrameAncestorsPolicy = null);
        return app;
    }
}
