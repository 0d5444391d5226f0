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
        tree.Add(CommandGroup.Connections, new ObserveCommand(tree.Common).Make(), ObserveCommand.Examples);
        var suggest = new SuggestCommand(tree.Common).Make();
        tree.Root.Subcommands.Single(command => command.Name == "policy").Add(suggest);
        tree.SetExamples(suggest, SuggestCommand.Examples);
    }

    public void Copy(string from, string to, DateTimeOffset since, Redaction? redaction) => TrafficCopy.Write(from, to, since, redaction);

    public void Delete(string path) => TrafficFile.Delete(path);
}
