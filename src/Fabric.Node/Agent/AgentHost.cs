using Fabric.Agent.Options;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Fabric.Node.Agent;

/// <summary>Runs the agent in a .NET host, with logging and signal handling.</summary>
internal static class AgentHost
{
    /// <returns>The exit code.</returns>
    public static async Task<int> RunAsync(NodeOptions options, TimeProvider time, CancellationToken cancellationToken)
    {
        // An empty builder reads neither settings files nor environment variables, so only the agent's options apply.
        var builder = Host.CreateEmptyApplicationBuilder(new HostApplicationBuilderSettings { ApplicationName = "fabric-node" });
        builder.Logging.AddAgentConsole(options);
        // The agent logs its own start.
        builder.Services.Configure<ConsoleLifetimeOptions>(lifetime => lifetime.SuppressStatusMessages = true);
        builder.Services.AddSingleton(options).AddSingleton(time).AddSingleton<AgentService>();
        builder.Services.AddHostedService(services => services.GetRequiredService<AgentService>()).AddHostedService<MemoryTrimmer>();
        var host = builder.Build();
        var agent = host.Services.GetRequiredService<AgentService>();
        // Runs until SIGTERM or SIGINT, or until the agent exits. The bridge, its ports and its flows are left in place.
        await host.RunAsync(cancellationToken);
        return agent.ExitCode;
    }
}
