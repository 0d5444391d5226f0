using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric actors [PATH]</c></summary>
internal static class ActorsCommand
{
    public static Command Create(CommonOptions common)
    {
        var path = new Argument<string?>("PATH")
        {
            Description = "Show only this actor and its children: an actor's path, or an entity's persistence id or kind",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var command = new Command("actors", "Lists the agent's actors with their mailboxes, restarts and failures.") { path };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var agent = common.Connect(parsed);
            var (_, result) = await agent.GetAsync(AdminPaths.Actors, AdminJson.Default.ActorsResult, cancellationToken);
            if (parsed.GetValue(path) is { Length: > 0 } root)
            {
                result = result with { Actors = [.. result.Actors.Where(a => IsInSubtree(a, root.TrimEnd('/')))] };
                if (result.Actors.IsEmpty)
                {
                    throw new CommandException(ExitCode.Failure,
                        $"no actor '{root}' is in memory on {result.Node}; 'fabric actors' lists those that are. Idle actors stop after two minutes");
                }
            }
            await using var output = StdoutStream.Buffered();
            if (common.IsJson(parsed))
                output.Write($"{JsonSerializer.Serialize(result, AdminJson.Default.ActorsResult)}\n");
            else
                Tables.WriteActors(result, output);
            return ExitCode.Ok;
        });
        return command;
    }

    // Also accept the names that the table shows, in which container ids are shortened.
    private static bool IsInSubtree(ActorEntry actor, string root) =>
        new[] { actor.Path, actor.PersistenceId.Value, Humanize.ShortIds(actor.Path), Humanize.ShortIds(actor.PersistenceId.Value) }
            .Any(name => name == root || name.StartsWith($"{root}/", StringComparison.Ordinal));
}
