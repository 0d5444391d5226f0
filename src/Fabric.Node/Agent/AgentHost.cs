using Fabric.Agent.Options;
using Fabric.Datapath;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Runs the agent in a .NET host, with logging and signal handling.</summary>
internal static class AgentHost
{
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(NodeOptions options, TimeProvider time, CancellationToken cancellationToken)
    {
        // An empty builder reads no settings from files beside the program or from environment variables of its own. The options alone decide.
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = "fabric-node" });
        builder.Logging.SetMinimumLevel(options.LogLevel).AddSimpleConsole(console =>
        {
            console.SingleLine = true;
            console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
            console.UseUtcTimestamp = true;
            console.ColorBehavior = Microsoft.Extensions.Logging.Console.LoggerColorBehavior.Disabled;
        });
        // The agent logs its own start.
        builder.Services.Configure<ConsoleLifetimeOptions>(lifetime => lifetime.SuppressStatusMessages = true);
        builder.Services.AddSingleton(options).AddSingleton(time).AddSingleton<AgentService>()
            .AddSingleton(services => new AgentLog(services.GetRequiredService<ILoggerFactory>().CreateLogger(AgentLog.Category)));
        builder.Services.AddHostedService(services => services.GetRequiredService<AgentService>()).AddHostedService<UnusedMemory>();
        var host = builder.Build();
        var agent = host.Services.GetRequiredService<AgentService>();
        // Runs until SIGTERM, SIGINT, or the agent's own end. The bridge, its ports and flows stay as they are.
        await host.RunAsync(cancellationToken);
        return agent.ExitCode;
    }
}
