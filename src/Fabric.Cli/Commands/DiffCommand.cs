using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric diff WHEN [WHEN]</c>: compares a node's state at two times, from its journal.</summary>
internal sealed class DiffCommand(CommonOptions common)
{
    private readonly HistoryOptions _history = new();
    private readonly Argument<string> _from = new("FROM") { Description = "The first moment: 02:50, -10m, 2026-05-04T03:02:01Z, or #1234 for the state after that event" };
    private readonly Argument<string?> _to = new("TO")
    {
        Description = "The second moment. Default: the newest in the journal",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly NameOption _pod = new("--pod", "Show only the ports, addresses and flows of", NameKinds.Pods | NameKinds.Address);
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Filter);
    private readonly Option<string?> _node = new("--node") { Description = "Show only this other node and the flows to its pods", HelpName = "NAME" };
    private readonly Option<bool> _flows = new("--flows") { Description = "Show only flows" };

    public static Command Create(CommonOptions common) => new DiffCommand(common).Create();

    private Command Create()
    {
        var command = new Command("diff", "Shows what changed between two moments, and why.")
        {
            _from, _to, _pod, _node, _flows, _history.Journals,
        };
        _namespaces.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var now = DateTimeOffset.UtcNow;
        var from = HistoryOptions.ParseBound(parsed.GetValue(_from), _from.Name, now)!;
        var to = HistoryOptions.ParseBound(parsed.GetValue(_to), _to.Name, now);
        NodeName? node = parsed.GetValue(_node) is { } name ? CommonOptions.ParseNode(name) : null;
        var pods = await FindPodsAsync(parsed, from, to, cancellationToken);
        var scope = new DiffScope(null, node, parsed.GetValue(_flows)) { Pods = pods?.Subjects.ToHashSet() };
        await using var journals =
            await JournalSet.OpenAsync(pods?.Journals ?? [await _history.FindOneAsync(parsed, cancellationToken)], cancellationToken);
        journals.RequireCommonTime(from);
        journals.RequireCommonTime(to);
        await using var output = StdoutStream.Buffered();
        foreach (var (index, history) in journals.Histories.Index())
        {
            var result = await NodeDifference.ComputeAsync(history, from, to, scope, cancellationToken);
            if (common.IsJson(parsed))
            {
                output.Write($"{JsonSerializer.Serialize(result, AdminJson.Default.DiffResult)}\n");
                continue;
            }
            if (index > 0)
                output.WriteLine();
            if (journals.Histories.Count > 1)
                output.WriteLine($"{result.Node}:");
            DiffView.Write(result, output, now);
        }
        return ExitCode.Ok;
    }

    /// <returns>Null if the command is not limited to pods.</returns>
    private async Task<FoundPods?> FindPodsAsync(ParseResult parsed, EventBound from, EventBound? to, CancellationToken cancellationToken)
    {
        var scope = _namespaces.Read(parsed);
        // An event's number belongs to the queried node.
        var search = new PodSearch(_history, parsed, cancellationToken) { Range = (from, to), StaysOnNode = (from.Ordering ?? to?.Ordering) is not null };
        return scope.ReadSelection(parsed, _pod) is { } selection ? await search.FindAsync(selection)
            : scope.Selected is { } ns ? await search.FindNamespaceAsync(ns)
            : null;
    }
}
