using System.Runtime.ExceptionServices;
using Fabric.Agent.Options;
using Fabric.Datapath;
using Fabric.Messages;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Fabric.Node.Agent;

/// <summary>The agent as a .NET service: it ends with the host, and the host with it.</summary>
internal sealed class AgentService(NodeOptions options, ILoggerFactory loggers, TimeProvider time, IHostApplicationLifetime lifetime) : BackgroundService
{
    private Exception? _failure;

    /// <summary>
    /// The process's exit code, to be read after the host has ended. It is 1 if the agent could not go on; the reason then goes to standard error.
    /// </summary>
    /// <exception cref="Exception">The agent failed by a bug, and the process ends with that exception.</exception>
    public int ExitCode
    {
        get
        {
            if (_failure is null)
                return 0;
            if (_failure is not AgentException)
                ExceptionDispatchInfo.Throw(_failure);
            Console.Error.WriteLine($"fabric-node: {_failure.Message}");
            return 1;
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        try
        {
            await new Agent(options, ThisVersion.Text, loggers, time).RunAsync(stoppingToken);
        }
        catch (OperationCanceledException) when (stoppingToken.IsCancellationRequested)
        {
            // The agent was asked to end while it was starting.
        }
        catch (Exception e)
        {
            _failure = e;
        }
        lifetime.StopApplication();
    }
}
