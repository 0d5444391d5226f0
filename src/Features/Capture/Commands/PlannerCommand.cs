using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;

namespace Fabric.Capture;

/// <summary>The hidden command that plans for <c>kubectl fabric capture</c> in an agent's container. It ends when its input does.</summary>
internal static class PlannerCommand
{
    public const string Name = "plan-capture";

    public static Command Create(CommonOptions common, TimeProvider time)
    {
        var command = new Command(Name, "Reads a capture's names from standard input, and prints its plans as lines of JSON.") { Hidden = true };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var query = AgentClient.Deserialize(Console.In.ReadLine() ?? "", CaptureMessageJson.Default.CaptureQuery);
            var inputEnded = Task.Run(Console.In.ReadToEnd, CancellationToken.None);
            await await Task.WhenAny(inputEnded, PrintPlansAsync(parsed.GetValue(common.AdminSocket)!, query, time, cancellationToken));
            return ExitCode.Ok;
        });
        return command;
    }

    private static async Task PrintPlansAsync(string adminSocket, CaptureQuery query, TimeProvider time, CancellationToken cancellationToken)
    {
        try
        {
            await foreach (var planned in PlanFollower.FollowAsync(adminSocket, query, time, cancellationToken))
                Print(new PlannerMessage(planned));
        }
        catch (CommandException e)
        {
            Print(new PlannerMessage(Error: e.Message, ExitCode: e.ExitCode));
        }
    }

    private static void Print(PlannerMessage message) =>
        TextOutput.Stdout.WriteDocument($"{JsonSerializer.Serialize(message, CaptureMessageJson.Default.PlannerMessage)}\n");
}
