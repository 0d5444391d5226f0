using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.CommandLine.Commands;

/// <summary>A command that shows a node's state: the current one from the agent, or a past one from a journal.</summary>
/// <param name="path">The request path on the agent's admin socket.</param>
/// <param name="queryJournal">Computes the result from a journal.</param>
/// <param name="write">Writes the result as human-readable text.</param>
public sealed class StateCommand<T>(CommonOptions common, string path, Func<JsonTypeInfo<T>> json,
    Func<HistoricalResults, ParseResult, CancellationToken, Task<T>> queryJournal, Action<T, ParseResult, TextOutput> write)
    where T : IPointInTimeResult
{
    private readonly HistoryOptions _history = new();

    private readonly Option<string?> _namespace = new("--namespace", "-n")
    {
        Description = "Show this namespace on all nodes, as a user limited to it sees it", HelpName = "NAME",
    };

    /// <summary>The prefix of lines that are not part of the table.</summary>
    public string CommentPrefix { get; init; } = "";

    /// <summary>The query string for the agent.</summary>
    public Func<ParseResult, string> QueryString { get; init; } = _ => "";

    /// <summary>Selects the requested part of the result; null selects all of it.</summary>
    public Func<ParseResult, T, T>? Select { get; init; }

    /// <summary>Null if the command has no option for a namespace.</summary>
    public NamespaceView<T>? NamespaceView { get; init; }

    public Command Create(string name, string description, params Option[] options)
    {
        var command = new Command(name, description) { _history.At, _history.Journals };
        foreach (var option in NamespaceView is null ? options : [.. options, _namespace])
            command.Add(option);
        command.SetAction(RunAsync);
        return command;
    }

    public bool IsHistorical(ParseResult parsed) => _history.AreSpecified(parsed);

    /// <summary>The scope of a team (a namespace-scoped user), or that of --namespace; null if the query covers whole nodes.</summary>
    public TeamScope? GetTeamScope(ParseResult parsed) =>
        common.Team ?? (parsed.GetValue(_namespace) is { } ns ? new TeamScope(ns, DateTimeOffset.MinValue, TimeSpan.Zero) : null);

    public async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (GetTeamScope(parsed) is { } team)
            return await ShowNamespaceAsync(team, NamespaceView!, parsed, cancellationToken);
        if (!IsHistorical(parsed))
        {
            return await NodeQuery.QueryAndPrintAsync(common, parsed, path + QueryString(parsed), json(),
                (result, output) => write(result, parsed, output), null, cancellationToken, CommentPrefix,
                Select is null ? null : result => Select(parsed, result));
        }
        var at = HistoryOptions.ParseBound(parsed.GetValue(_history.At), _history.At.Name, DateTimeOffset.UtcNow);
        await using var history = await _history.OpenOneAsync(parsed, cancellationToken);
        var result = await queryJournal(await HistoricalResults.CreateAsync(history, at, cancellationToken), parsed, cancellationToken);
        await ShowAsync(result, parsed);
        return ExitCode.Ok;
    }

    public async Task ShowAsync(T result, ParseResult parsed)
    {
        await using var output = StdoutStream.Buffered();
        Write(Select is null ? result : Select(parsed, result), parsed, output);
    }

    private void Write(T result, ParseResult parsed, TextOutput output)
    {
        if (common.IsJson(parsed))
        {
            output.Write($"{JsonSerializer.Serialize(result, json())}\n");
            return;
        }
        write(result, parsed, output);
        if (result.AsOf is { } asOf)
        {
            foreach (var line in AsOfLines.Of(asOf, DateTimeOffset.UtcNow))
                output.Write($"{CommentPrefix}{line}\n");
        }
    }

    private async Task<int> ShowNamespaceAsync(TeamScope team, NamespaceView<T> view, ParseResult parsed, CancellationToken cancellationToken)
    {
        var at = HistoryOptions.ParseBound(parsed.GetValue(_history.At), _history.At.Name, DateTimeOffset.UtcNow);
        if (at?.Ordering is not null || parsed.GetValue(_history.Journals) is [_, ..])
            throw new CommandException(ExitCode.Usage, "--namespace queries all nodes: give --at a time, and leave out --journal");
        using var agent = new AgentClient(parsed.GetValue(common.AdminSocket)!);
        var state = new NamespaceStateReader<T>(agent, path, json(), results => queryJournal(results, parsed, cancellationToken));
        NodeName? onlyNode = parsed.GetValue(common.Node) is { } name ? CommonOptions.ParseNode(name) : null;
        var nodes = await state.ReadAsync(team.Namespace, onlyNode, at?.Time is { } time ? team.ClampStart(time, time) : null, cancellationToken);
        var shown = nodes.Select(node => (node.Node, Result: view.Filter(node.Result, team)))
            .Select(node => (node.Node, Result: Select is null ? node.Result : Select(parsed, node.Result))).Where(node => !view.IsEmpty(node.Result)).ToList();

        await using var output = StdoutStream.Buffered();
        foreach (var (index, (node, result)) in shown.Index())
        {
            if (!common.IsJson(parsed) && index > 0)
                output.WriteLine();
            if (!common.IsJson(parsed))
                output.WriteLine($"{node}:");
            Write(result, parsed, output);
        }

        if (shown.Count == 0 && !common.IsJson(parsed))
            output.Write($"{view.EmptyMessage} in namespace {team.Namespace}\n");
        return state.IsIncomplete ? ExitCode.Unreachable : ExitCode.Ok;
    }
}
