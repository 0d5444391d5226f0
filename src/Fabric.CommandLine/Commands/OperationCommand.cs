using System.CommandLine;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>Creates commands that request a change from the agent.</summary>
public static class OperationCommand
{
    /// <summary>A command that posts its parameters to the agent, and prints what was done.</summary>
    public static Command Create(CommandTree tree, string name, string description, string path,
        Func<ParseResult, IEnumerable<(string Name, string? Value)>> parameters, params string[] examples)
    {
        var command = new Command(name, description);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var query = string.Join('&', parameters(parsed).Where(p => p.Value is not null)
                .Select(p => $"{p.Name}={Uri.EscapeDataString(p.Value!)}"));
            using var agent = tree.Common.Connect(parsed);
            var (body, result) = await agent.PostAsync($"{path}?{query}", AdminJson.Default.AdminOperationResult, cancellationToken);
            await using var output = StdoutStream.Buffered();
            if (tree.Common.IsJson(parsed))
                output.WriteDocument(body);
            else
                output.WriteLine(result.Message);
            return ExitCode.Ok;
        });
        tree.SetExamples(command, examples);
        return command;
    }
}
