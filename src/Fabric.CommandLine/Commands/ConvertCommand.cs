using System.CommandLine;

namespace Fabric.CommandLine.Commands;

/// <summary><c>fabric convert</c>, to which features add a subcommand for each project that they replace. It runs on the user's machine.</summary>
public static class ConvertCommand
{
    public const string Name = "convert";

    /// <param name="examples">The first one also appears in the help of <c>fabric convert</c>.</param>
    public static void Add(CommandTree tree, Command project, params string[] examples)
    {
        var convert = tree.Root.Subcommands.FirstOrDefault(command => command.Name == Name);
        if (convert is null)
            tree.Add(CommandGroup.Administration, convert = new Command(Name, "Converts another project's objects into Fabric's."));
        convert.Add(project);
        tree.SetExamples(project, examples);
        tree.SetExamples(convert, [.. tree.ExamplesOf(convert), examples[0]]);
    }
}
