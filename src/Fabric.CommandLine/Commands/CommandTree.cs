using System.CommandLine;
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

    /// <summary>Sets the lines that the help of a command or subcommand ends with.</summary>
    public void SetExamples(Command command, string[] examples) => _examples[command] = examples;

    /// <summary>The commands that teams (users with access to one namespace) may run, each with the names of its permitted options.</summary>
    public IReadOnlyDictionary<Command, string[]> TeamOptions => _teamOptions;

    /// <summary>Declares that a command respects <see cref="CommonOptions.Team"/> with these options. Teams can use no others.</summary>
    public Command AllowTeams(Command command, params string[] options)
    {
        _teamOptions[command] = [common.Output.Name, common.Verbose.Name, .. options];
        return command;
    }

    internal string[] ExamplesOf(Command command) => _examples.GetValueOrDefault(command, []);

    internal IEnumerable<Command> CommandsIn(CommandGroup group) => root.Subcommands.Where(command => !command.Hidden && _groups[command] == group);
}
