using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric events</c>: prints events from an agent, from journal files, or from the cluster's archive of journals.</summary>
internal sealed class EventsCommand(CommonOptions common)
{
    private const int DefaultLimit = 100;

    private readonly Option<string?> _pod = new("--pod") { Description = "Show one pod's events", HelpName = "NAMESPACE/NAME" };
    private readonly Option<string?> _container = new("--container")
    {
        Description = "Show one container's events. The first characters of its id are enough",
        HelpName = "ID",
    };
    private readonly Option<string?> _node = new("--node")
    {
        Description = "Show this node's events about another node",
        HelpName = "NAME",
    };
    private readonly Option<string?> _entity = new("--entity") { Description = "Show one entity's events, such as tunnel/node-b", HelpName = "KIND/KEY" };
    private readonly Option<string?> _correlation = new("--correlation")
    {
        Description = "Show everything that one request caused. Its id is in the details of a CNI error",
        HelpName = "ID",
    };
    private readonly Option<string?> _kind = new("--kind")
    {
        Description = $"Show one kind: {string.Join(", ", EventQuery.StreamKinds)}, or an event's name such as attachment-ready",
        HelpName = "KIND",
    };
    private readonly Option<string?> _since = new("--since") { Description = "Show events since this time: 10m ago, 2026-05-04T03:02:01Z or #1234", HelpName = "WHEN" };
    private readonly Option<string?> _until = new("--until") { Description = "Show events up to this time", HelpName = "WHEN" };
    private readonly Option<int> _limit = new("--limit", "-n")
    {
        Description = $"Show this many of the newest events, 1 to {EventQuery.MaxLimit}",
        HelpName = "N",
        DefaultValueFactory = _ => DefaultLimit,
    };
    private readonly Option<bool> _follow = new("--follow", "-f") { Description = "Show new events as they happen, until Ctrl-C" };
    private readonly HistoryOptions _history = new();

    public static Command Create(CommonOptions common) => new EventsCommand(common).Create();

    private Command Create()
    {
        var command = new Command("events",
            "Shows this node's events: time, milliseconds since the request's previous event, entity, event.")
        {
            _pod, _container, _node, _entity, _correlation, _kind, _since, _until, _limit, _follow, _history.Journals,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var now = DateTimeOffset.UtcNow;
        var query = ParseQuery(parsed, now);
        // New events may take arbitrarily long, so a progress line would be misleading.
        if (query.Follow)
            ProgressLine.End();
        await using var output = StdoutStream.Buffered();
        if (parsed.GetValue(_history.Journals) is { Length: > 0 } journals)
        {
            if (query.Follow)
                throw new CommandException(ExitCode.Usage, "--follow needs the agent: it can't follow a journal file");
            await PrintJournalsAsync(journals, query, parsed, output, now, cancellationToken);
            return ExitCode.Ok;
        }
        if (parsed.GetValue(common.AllNodes))
            return await QueryAllNodesAsync(query, parsed, output, now, cancellationToken);
        using var localAgent = common.Connect(parsed);
        var node = await FindNodeAsync(localAgent, query, cancellationToken);
        if (node is { } other && !query.Follow && await TryReadArchiveAsync(localAgent, other, query, parsed, output, now, cancellationToken))
            return ExitCode.Ok;
        using var remote = node is null ? null : new AgentClient(parsed.GetValue(common.AdminSocket)!, node);
        var agent = remote ?? localAgent;
        await using var response = agent.GetLinesAsync(AdminPaths.Events + EventQueryText.Format(query), cancellationToken)
            .GetAsyncEnumerator(cancellationToken);
        bool hasLine;
        try
        {
            hasLine = await response.MoveNextAsync();
        }
        catch (CommandException e) when (e.ExitCode == ExitCode.Unreachable && !query.Follow && _history.GetPathsOrDefault(parsed).All(File.Exists))
        {
            var local = _history.GetPathsOrDefault(parsed);
            ProgressLine.WriteMessage($"fabric: {e.Message.Split('\n')[0]}; reading {string.Join(", ", local)} instead");
            await PrintJournalsAsync(local, query, parsed, output, now, cancellationToken);
            return ExitCode.Ok;
        }
        var printer = CreatePrinter(parsed, output, now, hasNodes: false);
        for (; hasLine; hasLine = await response.MoveNextAsync())
        {
            if (common.IsJson(parsed))
                output.Write($"{response.Current}\n");
            else
                printer.Write(AgentClient.Deserialize(response.Current, AdminJson.Default.EventEntry));
            if (query.Follow)
                await output.FlushAsync(cancellationToken);
        }
        return ExitCode.Ok;
    }

    /// <summary>Finds the remote node that has the pod, container or request; null to query the local node.</summary>
    private static async Task<NodeName?> FindNodeAsync(AgentClient agent, EventQuery query, CancellationToken cancellationToken)
    {
        var subject = query.Correlation is { } request ? QuerySubject.Of(request)
            : (query.Pod ?? query.Container) is { } name ? QuerySubject.Of(name)
            : null;
        return subject is null ? null : await subject.FindNodeAsync(agent, cancellationToken);
    }

    private static HistoryRange RangeOf(EventQuery query) => new(query.Since?.Time, query.Until?.Time);

    private static IAsyncEnumerable<EventEntry> EventsOf(RestoredNode restored, EventQuery query, CancellationToken cancellationToken)
    {
        FetchedJournals.ReportGaps(restored.Gaps, restored.Node);
        return restored.Periods.ToAsyncEnumerable().SelectMany(period => JournalFile.ReadAsync(period.Journal, query, cancellationToken));
    }

    /// <summary>Prints a node's events from the history server's archive of journals.</summary>
    /// <returns>False if the caller should query the node's agent instead.</returns>
    private async Task<bool> TryReadArchiveAsync(
        AgentClient agent, NodeName node, EventQuery query, ParseResult parsed, TextOutput output, DateTimeOffset now, CancellationToken cancellationToken)
    {
        using var history = await ClusterHistory.OpenAsync(agent, RangeOf(query), cancellationToken);
        if (await history.RestoreAsync(node) is not { } restored)
            return false;
        await WriteAsync([EventsOf(restored, query, cancellationToken)], query, parsed, output, now, cancellationToken);
        return true;
    }

    /// <summary>Merges the events of all nodes. Agents that don't respond are reported and skipped.</summary>
    private async Task<int> QueryAllNodesAsync(
        EventQuery query, ParseResult parsed, TextOutput output, DateTimeOffset now, CancellationToken cancellationToken)
    {
        if (query.Follow)
            throw new CommandException(ExitCode.Usage, "--follow supports only one node: omit --all-nodes");
        using var agent = common.Connect(parsed, allowAllNodes: true);
        var unreachable = new List<(NodeName Node, string Fault)>();
        using var history = await ClusterHistory.OpenAsync(agent, RangeOf(query), cancellationToken);
        var nodes = await history.ListNodesAsync();
        var restored = await NodeQuery.ForEachAsync(nodes, history.RestoreAsync, cancellationToken);
        FetchedJournals.ReportGaps(history.Gaps);
        var events = nodes.Zip(restored, (node, archived) =>
            archived is null ? EventsOfAsync(node) : EventsOf(archived, query, cancellationToken).Select(entry => entry with { Node = node }));
        await WriteAsync([.. events], query, parsed, output, now, cancellationToken);
        await output.FlushAsync(cancellationToken);
        foreach (var (node, fault) in unreachable)
            await NodeQuery.ReportNoResponseAsync(common, parsed, node, fault, cancellationToken);
        return unreachable.Count == 0 ? ExitCode.Ok : ExitCode.Unreachable;

        async IAsyncEnumerable<EventEntry> EventsOfAsync(NodeName node)
        {
            await using var lines = agent.GetLinesAsync(AgentClient.ProxyPath(node, AdminPaths.Events) + EventQueryText.Format(query), cancellationToken)
                .GetAsyncEnumerator(cancellationToken);
            while (true)
            {
                try
                {
                    if (!await lines.MoveNextAsync())
                        yield break;
                }
                catch (CommandException e)
                {
                    unreachable.Add((node, e.Message));
                    yield break;
                }
                yield return AgentClient.Deserialize(lines.Current, AdminJson.Default.EventEntry) with { Node = node };
            }
        }
    }

    private Task PrintJournalsAsync(
        string[] journals, EventQuery query, ParseResult parsed, TextOutput output, DateTimeOffset now, CancellationToken cancellationToken) =>
        WriteAsync([.. journals.Select(j => JournalFile.ReadAsync(j, query, cancellationToken))], query, parsed, output, now, cancellationToken);

    /// <param name="nodes">The events of each node.</param>
    private async Task WriteAsync(IAsyncEnumerable<EventEntry>[] nodes, EventQuery query, ParseResult parsed, TextOutput output, DateTimeOffset now,
        CancellationToken cancellationToken)
    {
        if (nodes.Length > 1 && (query.Since?.Ordering ?? query.Until?.Ordering) is not null)
            throw new CommandException(ExitCode.Usage, "event numbers differ between journals: with several journals, give --since and --until as times");
        var printer = CreatePrinter(parsed, output, now, nodes.Length > 1);
        var events = MergedEvents.MergeAsync(nodes, query.Limit, cancellationToken);
        await foreach (var entry in events)
        {
            if (common.IsJson(parsed))
                output.Write($"{JsonSerializer.Serialize(entry, AdminJson.Default.EventEntry)}\n");
            else
                printer.Write(entry);
        }
    }

    private EventPrinter CreatePrinter(ParseResult parsed, TextOutput output, DateTimeOffset now, bool hasNodes) =>
        new(output, parsed.GetValue(common.Verbose), hasNodes, now);

    private EventQuery ParseQuery(ParseResult parsed, DateTimeOffset now)
    {
        var parameters = new List<KeyValuePair<string, string>>();
        void Add(string name, string? value)
        {
            if (value is not null)
                parameters.Add(new(name, value));
        }

        foreach (var option in new[] { _pod, _container, _node, _entity, _correlation, _kind, _since, _until })
            Add(option.Name[2..], parsed.GetValue(option));
        Add("limit", $"{parsed.GetValue(_limit)}");
        Add("follow", parsed.GetValue(_follow) ? "true" : null);
        Add("payload", parsed.GetValue(common.Verbose) || common.IsJson(parsed) ? "true" : null);
        var (query, error) = EventQueryText.Parse(parameters, now, TimeZoneInfo.Local);
        return query ?? throw new CommandException(ExitCode.Usage, [error!.Error, "See: fabric events --help"]);
    }
}
