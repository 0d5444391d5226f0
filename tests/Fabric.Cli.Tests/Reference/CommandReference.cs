using System.CommandLine;
using System.CommandLine.Help;

namespace Fabric.Cli.Tests;

internal static class CommandReference
{
    public static string Generate()
    {
        var root = FabricCommand.BuildRoot();
        return "All commands take these options:\n\n" + Parameters(root) + string.Concat(root.Subcommands.Select(command => Section(root, command, [])));
    }

    private static string Section(RootCommand root, Command command, string[] parents)
    {
        string[] path = [.. parents, command.Name];
        if (command.Hidden)
            return "";
        // A command with subcommands may also run by itself.
        var own = command.Action is null ? ""
            : $"### fabric {string.Join(' ', path)}\n\n{Markdown.Text(command.Description!)}\n\n{Parameters(command)}{Examples(root, path)}";
        return own + string.Concat(command.Subcommands.Select(child => Section(root, child, path)));
    }

    private static string Parameters(Command command) => Markdown.Table(["argument or option", "description"],
    [
        .. command.Arguments.Select(argument => new[] { Markdown.Code(argument.HelpName ?? argument.Name), Markdown.Text(argument.Description ?? "") }),
        .. command.Options.Concat(InheritedOptions(command)).Where(option => option is not (HelpOption or VersionOption or { Hidden: true })).Select(Row),
    ]);

    private static IEnumerable<Option> InheritedOptions(Command command) => command.Parents.OfType<Command>().Where(parent => parent is not RootCommand)
        .SelectMany(parent => parent.Options.Where(option => option.Recursive).Concat(InheritedOptions(parent)));

    private static string[] Row(Option option) =>
    [
        string.Join(", ", option.Aliases.Append($"{option.Name} {option.HelpName}".Trim()).Select(Markdown.Code)),
        Markdown.Text(option.Description!) + (option.Required ? ". Required" : "")
            + (option.HasDefaultValue && option.GetDefaultValue() is string or int ? $". Default: {Markdown.Code($"{option.GetDefaultValue()}")}" : ""),
    ];

    private static string Examples(RootCommand root, string[] path)
    {
        using var help = new StringWriter();
        root.Parse([.. path, "--help"]).Invoke(new InvocationConfiguration { Output = help });
        var lines = help.ToString().Split("Examples:\n") is [_, var examples] ? examples.Split('\n', StringSplitOptions.RemoveEmptyEntries) : [];
        Assert.True(lines.Length > 0, $"fabric {string.Join(' ', path)} --help has no example");
        return $"```console\n{string.Concat(lines.Select(line => $"$ {line.Trim()}\n"))}```\n\n";
    }
}
