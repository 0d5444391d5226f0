using System.CommandLine;
using System.CommandLine.Parsing;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>The groups under which <c>fabric --help</c> lists the commands, in display order.</summary>
public enum CommandGroup
{
    State,
    Connections,
    History,
    Troubleshooting,
    Administration,
    Other,
}

/// <summary>Contributes commands.</summary>
public interface ICommandSource : IContribution
{
    void AddTo(CommandTree tree);
}

/// <summary>The commands of <c>fabric</c>, with their groups and examples.</summary>
public sealed class CommandTree(RootCommand root, CommonOptions common, Kubectl kubectl)
{
    private readonly Dictionary<Command, string[]> _examples = [];
    private readonly Dictionary<Command, CommandGroup> _groups = [];
    private readonly Dictionary<Command, string[]> _teamOptions = [];
    private readonly Dictionary<Command, int> _ranks = [];

    public RootCommand Root => root;

    public CommonOptions Common => common;

    public Kubectl Kubectl => kubectl;

    public void Add(CommandGroup group, Command command, params string[] examples)
    {
        root.Add(command);
        _groups[command] = group;
        if (examples.Length > 0)
            SetExamples(command, examples);
    }

    /// <summary>Moves a command out of its group to the start of <c>fabric --help</c>, among the few that most users need.</summary>
    /// <param name="rank">The lowest is listed first. Existing ranks are multiples of 10.</param>
    public Command ListFirst(Command command, int rank)
    {
        _ranks[command] = rank;
        return command;
    }

    /// <summary>Sets the lines that the help of a command or subcommand ends with.</summary>
    public void SetExamples(Command command, string[] examples) => _examples[command] = examples;

    /// <summary>The commands that teams (users with access to one namespace) may run, each with the names of its permitted options.</summary>
    public IReadOnlyDictionary<Command, string[]> TeamOptions => _teamOptions;

    /// <summary>Declares that a command respects <see cref="CommonOptions.Team"/> with these options. Teams can use no others.</summary>
    /// <remarks><c>-n</c> is permitted with the team's own namespace. <c>-A</c> is not.</remarks>
    public Command AllowTeams(Command command, params string[] options)
    {
        _teamOptions[command] = [common.Output.Name, common.Verbose.Name, "--namespace", NamespaceOptions.ContextOption, .. options];
        return command;
    }

    /// <summary>Whether the result of a command line depends on the node that runs it, so that the user should learn which one that is.</summary>
    public bool DependsOnNode(ParseResult parsed)
    {
        var command = parsed.RootCommandResult.Children.OfType<CommandResult>().SingleOrDefault()?.Command;
        return command is not null && _groups[command] is not (CommandGroup.Connections or CommandGroup.Administration) && !parsed.GetValue(common.AllNodes);
    }

    internal string[] ExamplesOf(Command command) => _examples.GetValueOrDefault(command, []);

    internal IEnumerable<Command> FirstCommands => _ranks.Keys.OrderBy(command => _ranks[command]);

    internal IEnumerable<Command> CommandsIn(CommandGroup group) =>
        root.Subcommands.Where(command => !command.Hidden && !_ranks.ContainsKey(command) && _groups[command] == group);
}
