using System.CommandLine;
using System.Text.RegularExpressions;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;

namespace Fabric.Cli.Tests;

/// <summary>Walks the command tree, so that no command can bring its own names or namespace options.</summary>
public sealed partial class GrammarTests
{
    /// <summary>Their values are no names of objects, although they sound like it.</summary>
    private static readonly string[] s_notNames = ["observe --address", "convert cilium --ingress-pods", "check --pod-timeout"];

    private static readonly Lazy<string> s_reference = new(CommandReference.Generate);

    public static TheoryData<string> Commands => [.. PathsOf(FabricCommand.BuildRoot(), "")];

    [Theory]
    [MemberData(nameof(Commands))]
    public void A_command_takes_names_and_namespaces_from_the_shared_definitions(string path)
    {
        var command = FabricCommand.BuildRoot().Parse(path).CommandResult.Command;
        var symbols = command.Arguments.Concat<Symbol>(command.Options).ToList();
        var spellings = command.Options.SelectMany(option => option.Aliases.Append(option.Name)).ToList();
        var hasNamespaces = NamespaceOptions.Of(command) is not null;
        string[] namespaceSpellings = ["-n", "--namespace", "-A", "--all-namespaces"];

        Assert.DoesNotContain(symbols,
            symbol => symbol is not INameSymbol && NamesAnObject().IsMatch(symbol.Name) && !s_notNames.Contains($"{path} {symbol.Name}"));
        Assert.All(namespaceSpellings, spelling => Assert.Equal(hasNamespaces ? 1 : 0, spellings.Count(other => other == spelling)));
        Assert.True(hasNamespaces || symbols.OfType<INameSymbol>().All(symbol => (symbol.Syntax.Kinds & (NameKinds.Pods | NameKinds.Service)) == 0));
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public void The_help_lists_each_option_once(string path)
    {
        var options = OptionLine().Matches(Help($"{path} --help")).Select(line => line.Groups["name"].Value).ToList();

        Assert.Contains("--node", options);
        Assert.Equal(options.Distinct(), options);
    }

    [Theory]
    [MemberData(nameof(Commands))]
    public void The_reference_has_each_command(string path) => Assert.Contains($"### fabric {path}\n", s_reference.Value, StringComparison.Ordinal);

    [Fact]
    public void The_help_starts_with_why_and_lists_each_command_once()
    {
        var help = Help("--help");
        var listed = CommandRow().Matches(help.Split("Usage:")[0]).Select(line => line.Groups["name"].Value).ToList();

        Assert.Equal("why", listed[0]);
        Assert.Equal(FabricCommand.BuildRoot().Subcommands.Where(command => !command.Hidden).Select(command => command.Name).Order(), listed.Order());
    }

    [Theory]
    [InlineData("why", true)]
    [InlineData("why -A", false)]
    [InlineData("why shop/web db", false)]
    [InlineData("why 192.0.2.1 svc/db", true)]
    [InlineData("trace deploy/web svc/db", true)]
    [InlineData("trace deploy/web svc/db -n shop", false)]
    [InlineData("trace shop/web-0 db", false)]
    [InlineData("events", false)]
    [InlineData("events web-0", true)]
    [InlineData("events shop/web-0", false)]
    [InlineData("observe --pod web", false)]
    [InlineData("observe --pod deploy/web", true)]
    [InlineData("domains api.example.org", false)]
    [InlineData("policy suggest", true)]
    [InlineData("status", false)]
    public void The_plugin_passes_the_current_namespace_only_if_it_matters(string line, bool isNeeded) =>
        Assert.Equal(isNeeded, NamespaceOptions.NeedsContext(FabricCommand.BuildRoot().Parse(line)));

    private static string Help(string line)
    {
        using var help = new StringWriter();
        FabricCommand.BuildRoot().Parse(line).Invoke(new InvocationConfiguration { Output = help });
        return help.ToString();
    }

    private static IEnumerable<string> PathsOf(Command parent, string prefix) => parent.Subcommands.Where(command => !command.Hidden)
        .SelectMany(command => PathsOf(command, $"{prefix}{command.Name} ").Concat(command.Action is null ? [] : [prefix + command.Name]));

    [GeneratedRegex(@"\b(pods?|workloads?|services?|src|dst|address)\b", RegexOptions.IgnoreCase | RegexOptions.ExplicitCapture)]
    private static partial Regex NamesAnObject();

    [GeneratedRegex(@"^  (-\S, )*(?<name>--[a-z-]+)", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex OptionLine();

    [GeneratedRegex(@"^  (?<name>[a-z-]+)  ", RegexOptions.Multiline | RegexOptions.ExplicitCapture)]
    private static partial Regex CommandRow();
}
