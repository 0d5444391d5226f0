using Fabric.CommandLine.Checks;
using Fabric.CommandLine.Commands;
using Fabric.History;

namespace Fabric.FlowRecords;

/// <summary><c>fabric observe</c> and <c>fabric policy suggest</c>, and flow records in support bundles.</summary>
internal sealed class FlowRecordCommands : ICommandSource, IBundleFile
{
    public string Name => TrafficFile.Name;

    public string Contents => "flow records";

    public void AddTo(CommandTree tree)
    {
        // A team (a namespace-scoped user) may use only the listed options.
        var observe = tree.AllowTeams(new ObserveCommand(tree.Common).Create(),
            ["--since", "--until", "--top", "--why", "--limit", "--node", "--all-nodes", .. TrafficFilter.Parameters.Select(name => $"--{name}")]);
        tree.Add(CommandGroup.Connections, tree.ListFirst(observe, rank: 20), ObserveCommand.Examples);
        var suggest = tree.AllowTeams(new SuggestCommand(tree.Common).Create(), "--since", "--audit");
        tree.Root.Subcommands.Single(command => command.Name == "policy").Add(suggest);
        tree.SetExamples(suggest, SuggestCommand.Examples);
    }

    public void Copy(string from, string to, DateTimeOffset since, Redaction? redaction) => TrafficCopy.Write(from, to, since, redaction);

    public void Delete(string path) => TrafficFile.Delete(path);
}
