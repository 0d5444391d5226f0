using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Fabric.CommandLine.Commands;

/// <summary>The usual help, then examples that can be copied. The root's help lists the commands by task.</summary>
internal sealed class HelpWithExamples(HelpAction help, CommandTree tree) : SynchronousCommandLineAction
{
    private const int MaxWidth = 160, MinDescriptionWidth = 30;

    private const string Footer =
        """
        Names: shop/web-0, web-0 -n shop, deploy/web, sts/db, svc/db:5432, node/NAME, an address, a DNS name or a URL.
        Exit codes: 0 success, 1 the result is negative, 2 wrong usage, 3 the agent or Open vSwitch can't be reached,
        4 a tested change would break connections.

        fabric COMMAND --help shows a command's arguments, options and examples.

        """;

    public override int Invoke(ParseResult parseResult)
    {
        var (command, output) = (parseResult.CommandResult.Command, parseResult.InvocationConfiguration.Output);
        if (command == tree.Root)
            return InvokeForRoot(parseResult);
        // System.CommandLine would list an inherited option beside the command's own of the same name.
        var overridden = OverriddenOptions(command);
        overridden.ForEach(option => option.Hidden = true);
        var result = help.Invoke(parseResult);
        overridden.ForEach(option => option.Hidden = false);
        if (tree.ExamplesOf(command) is [_, ..] lines)
            output.Write($"Examples:\n{string.Concat(lines.Select(l => $"  {l}\n"))}\n");
        return result;
    }

    private static List<Option> OverriddenOptions(Command command)
    {
        var (names, overridden) = (command.Options.Select(option => option.Name).ToHashSet(), new List<Option>());
        for (var parent = ParentOf(command); parent is not null; parent = ParentOf(parent))
            overridden.AddRange(parent.Options.Where(option => option is { Recursive: true, Hidden: false } && !names.Add(option.Name)));
        return overridden;
    }

    private static Command? ParentOf(Command command) => command.Parents.OfType<Command>().FirstOrDefault();

    /// <summary>Prints the root's help: the commands by task, in place of System.CommandLine's flat list, and then the options.</summary>
    private int InvokeForRoot(ParseResult parsed)
    {
        var (output, defaultHelp) = (parsed.InvocationConfiguration.Output, new StringWriter());
        parsed.InvocationConfiguration.Output = defaultHelp;
        var result = help.Invoke(parsed);
        parsed.InvocationConfiguration.Output = output;
        var column = tree.Root.Subcommands.Max(command => command.Name.Length) + 4;
        var width = Math.Max(MinDescriptionWidth, (Console.IsOutputRedirected ? MaxWidth : Math.Min(MaxWidth, Console.WindowWidth)) - column);
        output.Write($"{tree.Root.Description}\n\n");
        WriteCommands("Start here", tree.FirstCommands);
        foreach (var group in Enum.GetValues<CommandGroup>())
            WriteCommands(TitleOf(group), tree.CommandsIn(group));
        var usageAndOptions = defaultHelp.ToString().Split("Commands:\n")[0];
        output.Write(usageAndOptions[usageAndOptions.IndexOf("Usage:", StringComparison.Ordinal)..]);
        output.Write(Footer);
        return result;

        void WriteCommands(string title, IEnumerable<Command> commands)
        {
            output.Write($"{title}:\n");
            foreach (var command in commands)
            {
                var lines = Wrap(FirstSentence(command.Description!), width);
                output.Write($"  {command.Name.PadRight(column - 2)}{string.Join($"\n{new string(' ', column)}", lines)}\n");
            }
            output.Write('\n');
        }
    }

    private static string FirstSentence(string description) => description.Split('\n')[0].Split(". ")[0].TrimEnd('.');

    private static IEnumerable<string> Wrap(string text, int width)
    {
        while (text.Length > width && text.LastIndexOf(' ', width) is > 0 and var space)
        {
            yield return text[..space];
            text = text[(space + 1)..];
        }
        yield return text;
    }

    private static string TitleOf(CommandGroup group) => group switch
    {
        CommandGroup.State => "Show the state of a node, now or at a past time",
        CommandGroup.Connections => "Follow connections",
        CommandGroup.History => "Read the history",
        CommandGroup.Troubleshooting => "Check and troubleshoot",
        CommandGroup.Administration => "Administer the cluster",
        CommandGroup.Other => "Other commands",
    };
}
