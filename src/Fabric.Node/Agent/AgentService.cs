using System.Runtime.ExceptionServices;
using Fabric.Agent.Options;
using Fabric.CommandLine.Output;
using Fabric.Datapath;
using Fabric.Messages;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>Runs the agent as a hosted service. When either the agent or the host stops, so does the other.</summary>
internal sealed class AgentService(NodeOptions options, ILoggerFactory loggers, TimeProvider time, IHostApplicationLifetime lifetime) : BackgroundService
{
    private Exception? _failure;

    /// <summary>
    /// The process's exit code, valid after the host has stopped. It is 1 after a fatal error, whose message is written to standard error.
    /// </summary>
    /// <exception cref="Exception">An unexpected exception of the agent, rethrown to terminate the process.</exception>
    public int ExitCode
    {
        get
        {
            if (_failure is null)
                return 0;
            if (_failure is not AgentException)
                ExceptionDispatchInfo.Throw(_failure);
            TextOutput.Stderr.WriteLine($"fabric-node: {_failure.Message}");
            return 1;
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await new Agent(options, BuildVersion.Text, loggers, time).RunAsync(stoppingToken);
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // Shutdown was requested during startup.
        }
        catch (Exception e)
        {
            _failure = e;
        }
        lifetime.StopApplication();
    }
}
