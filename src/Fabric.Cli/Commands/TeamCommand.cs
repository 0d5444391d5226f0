using System.CommandLine;
using System.CommandLine.Parsing;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Cli;

/// <summary>
/// Runs a command on a server for a namespace-scoped user (a "team"). The arguments are untrusted, and the user sees all output.
/// </summary>
internal static class TeamCommand
{
    /// <exception cref="CommandException">The command is not permitted, or has failed.</exception>
    public static async Task<int> RunAsync(string[] args, TeamScope team)
    {
        try
        {
            var tree = FabricCommand.BuildTree(new CommonOptions { Team = team }, null, new Kubectl([]));
            tree.Root.Directives.Clear();
            // Disable response files: the parser would expand @FILE from the server's file system.
            var parsed = tree.Root.Parse(args, new ParserConfiguration { ResponseFileTokenReplacer = null });
            RequirePermitted(tree, parsed.CommandResult, team);
            return await FabricCommand.InvokeAsync(parsed);
        }
        catch (Exception e) when (e is not (CommandException or OperationCanceledException))
        {
            await File.AppendAllTextAsync(Path.Combine(Path.GetTempPath(), TeamScope.ErrorFile), $"{e}\n");
            throw new CommandException(ExitCode.Failure, e is OutOfMemoryException
                ? "the query needs too much memory: choose a shorter time range"
                : "the query failed; ask a cluster administrator to check the server's log", e);
        }
    }

    private static void RequirePermitted(CommandTree tree, CommandResult command, TeamScope team)
    {
        var rights = $"with rights in namespace {team.Namespace} only";
        if (!tree.TeamOptions.TryGetValue(command.Command, out var permitted))
            throw new CommandException(ExitCode.Usage, $"{rights}, you can run {string.Join(", ", tree.TeamOptions.Keys.Select(NameOf).Order())}");
        for (var level = command; level is not null; level = level.Parent as CommandResult)
        {
            foreach (var given in level.Children.OfType<OptionResult>().Where(option => !option.Implicit))
            {
                if (!permitted.Contains(given.Option.Name))
                    throw new CommandException(ExitCode.Usage, $"{given.Option.Name} is not available {rights}: leave it out");
                if (given.Option.Name == "--namespace" && given.Tokens.Any(token => token.Value != team.Namespace))
                    throw new CommandException(ExitCode.Usage, $"this query is limited to namespace {team.Namespace}: -n can't select another");
            }
        }
    }

    private static string NameOf(Command command) =>
        command.Parents.Single() is Command parent and not RootCommand ? $"{parent.Name} {command.Name}" : command.Name;
}
