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

/// <summary>Serves the page on loopback until the command is ended.</summary>
internal static class PageServer
{
    /// <exception cref="CommandException">The port can't be had, or there is nothing to show.</exception>
    public static async Task<int> RunAsync(UiRequest request, CancellationToken cancellationToken)
    {
        // The page ends with its terminal too.
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var hangUp = PosixSignalRegistration.Create(PosixSignal.SIGHUP, signal =>
        {
            signal.Cancel = true;
            end.Cancel();
        });
        await ServeAsync(request, end.Token);
        return ExitCode.Ok;
    }

    private static async Task ServeAsync(UiRequest request, CancellationToken cancellationToken)
    {
        // The first use of the events' catalog takes as long as opening the journals.
        _ = Task.Run(() => NodeHistory.Catalog, cancellationToken);
        await using var source = await JournalSource.OpenAsync(request, cancellationToken);
        // Reading begins while the web server starts.
        var past = new ClusterPast(source);
        var first = Task.Run(() => past.AtAsync(null, cancellationToken), cancellationToken);
        var visitors = new Visitors();
        await using var app = await StartAsync(request.Port, past, visitors, cancellationToken);
        ProgressLine.End();
        Console.Out.Write($"{app.Urls.Single()}/?{Visitors.TokenParameter}={visitors.Token}\n");
        await Console.Error.WriteLineAsync("The link works once. Ctrl-C stops the web UI.");
        try
        {
            await first;
            await Task.Run(() => past.PrepareAsync(cancellationToken), cancellationToken);
            // Reading a day leaves several times the memory that its states need.
            GC.Collect(GC.MaxGeneration, GCCollectionMode.Aggressive);
            await source.FollowAsync(cancellationToken);
        }
        finally
        {
            // An open browser holds its connection, and nobody waits for it.
            using var now = new CancellationTokenSource(TimeSpan.Zero);
            await app.StopAsync(now.Token);
        }
    }

    /// <param name="port">Null: the usual one, or a free one if that is taken.</param>
    internal static async Task<WebApplication> StartAsync(int? port, ClusterPast past, Visitors visitors, CancellationToken cancellationToken)
    {
        var app = Build(port ?? UiCommand.DefaultPort, past, visitors);
        try
        {
            await app.StartAsync(cancellationToken);
            return app;
        }
        // Kestrel wraps a port that was taken before it binds, but not one taken before it listens, nor any other refusal.
        catch (Exception e) when (e.GetBaseException() is SocketException refusal)
        {
            await app.DisposeAsync();
            var why = refusal.SocketErrorCode == SocketError.AddressAlreadyInUse ? "is taken on this machine" : $"can't be opened ({refusal.Message})";
            return port switch
            {
                null => await StartAsync(0, past, visitors, cancellationToken),
                0 => throw new CommandException(ExitCode.Wrong, $"no port of 127.0.0.1 can be opened ({refusal.Message}): see that the device lo has this address", e),
                _ => throw new CommandException(ExitCode.Usage, $"port {port} {why}: name another with --port, or leave it out", e),
            };
        }
    }

    private static WebApplication Build(int port, ClusterPast past, Visitors visitors)
    {
        // Neither files nor the environment configure it: whoever starts a command has said all.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions { ApplicationName = typeof(PageServer).Assembly.GetName().Name });
        builder.WebHost.UseKestrelCore().ConfigureKestrel(kestrel => kestrel.Listen(IPAddress.Loopback, port));
        builder.Logging.AddSimpleConsole().SetMinimumLevel(LogLevel.Warning)
            // The exception says it.
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.None);
        builder.Services.Configure<Microsoft.Extensions.Logging.Console.ConsoleLoggerOptions>(o => o.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Services.AddRouting();
        builder.Services.AddRazorComponents().AddInteractiveServerComponents();
        // ASP.NET creates a key at its start, by default in the user's home folder. No key is needed after this process.
        builder.Services.Configure<KeyManagementOptions>(keys => (keys.XmlRepository, keys.XmlEncryptor) = (new MemoryKeys(), new NullXmlEncryptor()));
        builder.Services.AddSingleton(past.Journals).AddSingleton(past).AddSingleton<Timeline.TimelineReader>()
            .AddSingleton<Timeline.DenialMarks>().AddSingleton<Traffic.TrafficSource>()
            .AddSingleton<Conversations>().AddSingleton<MapReader>().AddScoped<ViewState>();
        var app = builder.Build();
        app.UseRouting();
        app.Use(visitors.AdmitAsync);
        app.UseAntiforgery();
        Assets.Map(app);
        app.MapRazorComponents<Document>().AddInteractiveServerRenderMode(o => o.ContentSecurityFrameAncestorsPolicy = null);
        return app;
    }
}
