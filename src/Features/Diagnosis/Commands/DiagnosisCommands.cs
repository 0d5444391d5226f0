using Fabric.CommandLine.Commands;

namespace Fabric.Diagnosis;

/// <summary><c>fabric why</c>, also as a kubectl plugin.</summary>
internal sealed class DiagnosisCommands : ICommandSource, IKubectlCommand
{
    /// <summary>The options that a team (a namespace-scoped user) may pass.</summary>
    private static readonly string[] s_teamOptions =
        ["--namespace", WhyCommand.ContextOption, "--since", "--until", "--port", "--proto", "--new", "--established", "--no-confirm"];

    public void AddTo(CommandTree tree) => tree.Add(CommandGroup.Connections, tree.AllowTeams(new WhyCommand(tree.Common).Make(), s_teamOptions),
        "fabric why deploy/web svc/db -n shop --since 12h", "fabric why shop/web-0 https://api.example.org", "fabric why deploy/web", "fabric why -n shop",
        "fabric why default/web-0 default/db-0 --port 5432 --since 02:30 --verbose", "fabric why -A --journal incident.tar.gz", "fabric why 192.0.2.65");

    public async Task<string[]> AddContextAsync(string[] arguments, Func<Task<string>> defaultNamespace)
    {
        var operands = arguments.SkipWhile(word => word.StartsWith('-') || word is "json" or "table").ToArray();
        // Omit --default-namespace for a fully qualified source: it is not needed, and older agents would reject the option.
        if (operands is not [WhyCommand.Name, ..] || operands is [_, var first, ..] && WhyCommand.IsQualified(first))
            return arguments;
        return await defaultNamespace() is not "default" and var ns ? [.. arguments, WhyCommand.ContextOption, ns] : arguments;
    }
}
