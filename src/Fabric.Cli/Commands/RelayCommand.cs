using System.CommandLine;
using System.Net.Sockets;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Sources;

namespace Fabric.Cli;

/// <summary><c>fabric relay</c>: connects standard input and output to the admin socket. <c>kubectl fabric</c> runs it in the agent's container.</summary>
internal static class RelayCommand
{
    public static Command Create(CommonOptions common)
    {
        var command = new Command(AdminRelay.CommandName, "Connects standard input and output to the agent's admin socket.") { Hidden = true };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var socket = parsed.GetValue(common.AdminSocket)!;
            try
            {
                await using var input = Console.OpenStandardInput();
                await using var output = Console.OpenStandardOutput();
                await AdminRelay.RelayAsync(socket, input, output, cancellationToken);
                return ExitCode.Ok;
            }
            catch (SocketException e)
            {
                throw new CommandException(ExitCode.Unreachable, $"no agent at {socket}: {e.Message}", e);
            }
        });
        return command;
    }
}
