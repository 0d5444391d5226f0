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
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Filter);

    /// <summary>The prefix of lines that are not part of the table.</summary>
    public string CommentPrefix { get; init; } = "";

    /// <summary>The query string for the agent.</summary>
    public Func<ParseResult, string> QueryString { get; init; } = _ => "";

    /// <summary>Selects the part of the result that the command's own options request; null selects all of it.</summary>
    public Func<ParseResult, T, T>? Select { get; init; }

    /// <summary>Null if the command lists nothing that belongs to a namespace.</summary>
    public StateFilter<T>? Filter { get; init; }

    public Command Create(string name, string description, params Option[] options)
    {
        var command = new Command(name, description) { _history.At, _history.Journals };
        foreach (var option in options)
            command.Add(option);
        if (Filter is not null)
        {
            Filter.Name.Arity = ArgumentArity.ZeroOrOne;
            command.Add(Filter.Name);
            _namespaces.AddTo(command);
        }
        command.SetAction(RunAsync);
        return command;
    }

    public bool IsHistorical(ParseResult parsed) => _history.AreSpecified(parsed);

    public async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (Filter is null)
            return await ShowNodeAsync(parsed, Select is null ? null : result => Select(parsed, result), cancellationToken);
        var scope = _namespaces.Read(parsed);
        var selection = scope.ReadSelection(parsed, Filter.Name);
        if (Filter.EmptyOnAllNodes is not null && (scope.IsExplicit || scope.IsAll))
        {
            NodeName[]? onlyNode = parsed.GetValue(common.Node) is { } node ? [CommonOptions.ParseNode(node)] : null;
            return await ShowNodesAsync(onlyNode, scope, selection, parsed, cancellationToken);
        }
        if (Filter.EmptyOnAllNodes is not null && selection?.Name is { } name && (name.PossibleKinds & (NameKinds.Pods | NameKinds.Address)) != NameKinds.None
            && !FetchedJournals.AreRequested(parsed))
            return await ShowPodsAsync(scope, selection, parsed, cancellationToken);
        // The nodes' results are printed one by one, and one without a match is no reason to reject the name.
        if (parsed.GetValue(common.AllNodes) && selection is not null)
            selection = selection with { KindError = null };
        var isFiltered = selection is not null || scope.IsExplicit;
        return await ShowNodeAsync(parsed, isFiltered ? result => Narrow([result], scope, selection)[0] : null, cancellationToken);
    }

    public async Task ShowAsync(T result, ParseResult parsed)
    {
        await using var output = StdoutStream.Buffered();
        Write(Select is null ? result : Select(parsed, result), parsed, output);
    }

    private EventBound? ParseAt(ParseResult parsed) => HistoryOptions.ParseBound(parsed.GetValue(_history.At), _history.At.Name, DateTimeOffset.UtcNow);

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

    /// <summary>Applies the namespace and the name to the results of one or several nodes.</summary>
    private List<T> Narrow(IEnumerable<T> results, NamespaceScope scope, NameSelection? selection)
    {
        var filter = Filter!;
        var team = common.Team ?? (scope.Selected is { } ns ? new TeamScope(ns, DateTimeOffset.MinValue, TimeSpan.Zero) : null);
        var visible = results.Select(result => team is null ? result : filter.ByNamespace(result, team)).ToList();
        if (selection is null)
            return visible;
        var exact = visible.ConvertAll(result => filter.ByName(result, selection));
        if (!exact.TrueForAll(filter.IsEmpty))
            return exact;
        return selection.KindError is { } error ? throw error : visible.ConvertAll(result => filter.ByName(result, selection with { IsWorkload = true }));
    }

    private async Task<int> ShowNodeAsync(ParseResult parsed, Func<T, T>? select, CancellationToken cancellationToken)
    {
        if (!IsHistorical(parsed))
        {
            return await NodeQuery.QueryAndPrintAsync(common, parsed, path + QueryString(parsed), json(),
                (result, output) => write(result, parsed, output), null, cancellationToken, CommentPrefix, select);
        }
        var past = await ReadPastAsync(parsed, cancellationToken);
        await using var stdout = StdoutStream.Buffered();
        Write(select is null ? past : select(past), parsed, stdout);
        return ExitCode.Ok;
    }

    private async Task<T> ReadPastAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var at = ParseAt(parsed);
        await using var history = await _history.OpenOneAsync(parsed, cancellationToken);
        return await queryJournal(await HistoricalResults.CreateAsync(history, at, cancellationToken), parsed, cancellationToken);
    }

    /// <summary>Shows what a name selects on the queried node, or else on the nodes that have the named pods.</summary>
    private async Task<int> ShowPodsAsync(NamespaceScope scope, NameSelection selection, ParseResult parsed, CancellationToken cancellationToken)
    {
        var (filter, name) = (Filter!, selection.Name!);
        if (parsed.GetValue(_history.Journals) is [_, _, ..])
            return await ShowNodesAsync(null, scope, selection, parsed, cancellationToken);
        using var agent = common.Connect(parsed);
        var result = IsHistorical(parsed) ? await ReadPastAsync(parsed, cancellationToken) : (await agent.GetAsync(path, json(), cancellationToken)).Answer;
        var mayBeElsewhere = parsed.GetValue(_history.Journals) is not [_] && ParseAt(parsed)?.Ordering is null;
        if (mayBeElsewhere && filter.IsEmpty(filter.ByName(result, selection)))
        {
            var subject = name.Address is null ? name.PodKeys.LastOrDefault() : name.Name;
            if (!IsHistorical(parsed) && subject is not null && await QuerySubject.Of(subject).FindNodeAsync(agent, cancellationToken) is { } node)
                (_, result) = await agent.GetAsync(AgentClient.ProxyPath(node, path), json(), cancellationToken);
            else if (await FindOtherNodesAsync(name, agent, parsed, cancellationToken) is { } nodes)
                return await ShowNodesAsync(nodes, scope, selection, parsed, cancellationToken);
        }
        await ShowAsync(Narrow([result], scope, selection)[0], parsed);
        return ExitCode.Ok;
    }

    /// <returns>The nodes of the named pods; null if the queried node has all of them, or they can't be found.</returns>
    private async Task<NodeName[]?> FindOtherNodesAsync(EndpointName name, AgentClient agent, ParseResult parsed, CancellationToken cancellationToken)
    {
        try
        {
            var (_, status) = await agent.GetAsync(AdminPaths.Status, AdminJson.Default.StatusResult, cancellationToken);
            if (status.Remoting is null)
                return null;
            using var lookup = await _history.OpenLookupAsync(parsed, null, ParseAt(parsed), cancellationToken);
            var pods = (await lookup.ResolveAsync(name)).Instances.Where(pod => pod is { IsCurrent: true, Pod: not null });
            NodeName[] nodes = [.. pods.Select(pod => pod.Node).OfType<NodeName>().Distinct().Order()];
            return nodes.Any(node => node != status.Node) ? nodes : null;
        }
        catch (Exception e) when (e is CommandException or HistoryException)
        {
            // The queried node's result then says that nothing matches.
            return null;
        }
    }

    /// <param name="onlyNodes">Null for all that may have pods of the namespace.</param>
    private async Task<int> ShowNodesAsync(
        NodeName[]? onlyNodes, NamespaceScope scope, NameSelection? selection, ParseResult parsed, CancellationToken cancellationToken)
    {
        var (at, filter) = (ParseAt(parsed), Filter!);
        using var agent = new AgentClient(parsed.GetValue(common.AdminSocket)!);
        var state = new ClusterStateReader<T>(agent, path, json(), results => queryJournal(results, parsed, cancellationToken));
        List<(NodeName Node, T Result)> nodes;
        if (parsed.GetValue(_history.Journals) is [_, ..])
            nodes = await state.ReadJournalsAsync(await _history.FindAsync(parsed, cancellationToken), at, cancellationToken);
        else if (at?.Ordering is not null)
            throw new CommandException(ExitCode.Usage, "-n and -A query all nodes, and an event's number belongs to one: give --at a time");
        else
        {
            var time = at?.Time is { } past ? common.Team?.ClampStart(past, past) ?? past : (DateTimeOffset?)null;
            nodes = await state.ReadAsync(scope.Selected, onlyNodes, time, cancellationToken);
        }
        var narrowed = Narrow(nodes.Select(node => node.Result), scope, selection);
        var shown = nodes.Zip(narrowed, (node, result) => (node.Node, Result: result))
            .Where(node => !filter.IsEmpty(node.Result) || filter.HasNotes(node.Result)).ToList();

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
            output.Write($"{filter.EmptyOnAllNodes}{(scope.IsExplicit ? $" in namespace {scope.Name}" : "")}\n");
        return state.IsIncomplete ? ExitCode.Unreachable : ExitCode.Ok;
    }
}
