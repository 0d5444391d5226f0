using System.CommandLine;
using System.CommandLine.Help;
using System.CommandLine.Invocation;

namespace Fabric.CommandLine.Commands;

/// <summary>The usual help, then examples that can be copied. The root's help lists the commands by task.</summary>
internal sealed class HelpWithExamples(HelpAction help, CommandTree tree) : SynchronousCommandLineAction
{
    private const int MaxWidth = 160, MinDescriptionWidth = 30;

    public override int Invoke(ParseResult parseResult)
    {
        var (command, output) = (parseResult.CommandResult.Command, parseResult.InvocationConfiguration.Output);
        if (command == tree.Root)
            return InvokeForRoot(parseResult);
        var result = help.Invoke(parseResult);
        if (tree.ExamplesOf(command) is [_, ..] lines)
            output.Write($"Examples:\n{string.Concat(lines.Select(l => $"  {l}\n"))}\n");
        return result;
    }

    /// <summary>Prints the root's help, with a grouped list of commands in place of System.CommandLine's flat one.</summary>
    private int InvokeForRoot(ParseResult parsed)
    {
        var (output, defaultHelp) = (parsed.InvocationConfiguration.Output, new StringWriter());
        parsed.InvocationConfiguration.Output = defaultHelp;
        var result = help.Invoke(parsed);
        parsed.InvocationConfiguration.Output = output;
        output.Write(defaultHelp.ToString().Split("Commands:\n")[0]);
        var column = tree.Root.Subcommands.Max(command => command.Name.Length) + 4;
        var width = Math.Max(MinDescriptionWidth, (Console.IsOutputRedirected ? MaxWidth : Math.Min(MaxWidth, Console.WindowWidth)) - column);
        foreach (var group in Enum.GetValues<CommandGroup>())
        {
            output.Write($"{TitleOf(group)}:\n");
            foreach (var command in tree.CommandsIn(group))
            {
                var lines = command.Description!.Split('\n', StringSplitOptions.RemoveEmptyEntries).SelectMany(line => Wrap(line, width));
                output.Write($"  {command.Name.PadRight(column - 2)}{string.Join($"\n{new string(' ', column)}", lines)}\n");
            }
            output.Write('\n');
        }
        output.Write("fabric COMMAND --help shows a command's arguments, options and examples.\n");
        return result;
    }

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
