using System.Collections.Immutable;
using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric events</c>: selects events by names and conditions.</summary>
internal sealed class EventsCommand(CommonOptions common)
{
    public const string Name = "events";

    private const int DefaultLimit = 100;

    private readonly NameArgument _subject = new("NAME", "Show only the events about", NameKinds.Source | NameKinds.Service)
    {
        Arity = ArgumentArity.ZeroOrOne,
    };

    private readonly NameOption _pod = new("--pod", "Show only the events of", NameKinds.Pods | NameKinds.Address);
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Filter);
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
    private readonly Option<int> _limit = new("--limit")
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
        var command = new Command(Name,
            "Shows this node's events: time, milliseconds since the request's previous event, entity, event.")
        {
            _subject, _pod, _container, _node, _entity, _correlation, _kind, _since, _until, _limit, _follow, _history.Journals,
        };
        _namespaces.AddTo(command);
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (now, scope) = (DateTimeOffset.UtcNow, _namespaces.Read(parsed));
        if (parsed.GetValue(_subject) is not null && parsed.GetValue(_pod) is not null)
            throw new CommandException(ExitCode.Usage, "NAME and --pod mean the same: give one of them");
        var (query, selection) = (ParseQuery(parsed, now), scope.ReadSelection(parsed, _subject) ?? scope.ReadSelection(parsed, _pod));
        if (selection?.Name is { Kind: EndpointKind.Node } node)
        {
            query = query.Node is null ? query with { Node = CommonOptions.ParseNode(node.Name) }
                : throw new CommandException(ExitCode.Usage, $"{selection.Text} and --node mean the same: give one of them");
            selection = null;
        }
        // New events may take arbitrarily long, so a progress line would be misleading.
        if (query.Follow)
            ProgressLine.End();
        await using var output = StdoutStream.Buffered();
        var listing = new EventListing(common, _history, parsed, output, now, cancellationToken);
        if (selection is not null)
            return await ShowNamedAsync(listing, query, selection, parsed, cancellationToken);
        if (scope.Selected is not { } ns)
            return await listing.ShowAsync(query);
        if (query.Follow)
            throw new CommandException(ExitCode.Usage, "--follow supports one pod or one node: name a pod, or leave out -n");
        using var lookup = await _history.OpenLookupAsync(parsed, query.Since, query.Until, cancellationToken);
        return await listing.ShowAsync(query, NameLookups.Limit(await lookup.ListPodsAsync(ns)));
    }

    private async Task<int> ShowNamedAsync(
        EventListing listing, EventQuery query, NameSelection selection, ParseResult parsed, CancellationToken cancellationToken)
    {
        var name = selection.Name!;
        var isQualifiedPod = name.Kind == EndpointKind.Any && name.PodKeys.Contains(selection.Text) && selection.KindError is null;
        // A pod's events are found by its name as far back as the journal goes. To follow them, the pod need not exist yet.
        var exitCode = ExitCode.Ok;
        foreach (var pod in query.Follow && !isQualifiedPod ? [] : name.PodKeys)
        {
            exitCode = await listing.ShowAsync(query with { Pod = pod });
            if (listing.Count > 0 || exitCode != ExitCode.Ok || query.Follow)
                return exitCode;
        }
        ImmutableArray<NamedInstance> pods;
        try
        {
            using var lookup = await _history.OpenLookupAsync(parsed, query.Since, query.Until, cancellationToken);
            pods = await lookup.FindPodsAsync(name);
        }
        catch (Exception e) when (isQualifiedPod && e is CommandException or HistoryException)
        {
            // A pod without events is no error.
            return exitCode;
        }
        catch (CommandException e) when (e.IsNotFound && selection.KindError is not null)
        {
            throw selection.KindError;
        }
        if (!query.Follow)
            return await listing.ShowAsync(query, pods);
        return pods.Where(pod => pod.IsCurrent).DefaultIfEmpty(pods[0]).ToList() is [var only]
            ? await listing.ShowAsync(query with { Pod = only.Pod })
            : throw new CommandException(ExitCode.Usage, $"--follow supports one pod, and {name} has several: name one, such as {pods[0].Pod}");
    }

    private EventQuery ParseQuery(ParseResult parsed, DateTimeOffset now)
    {
        var parameters = new List<KeyValuePair<string, string>>();
        void Add(string name, string? value)
        {
            if (value is not null)
                parameters.Add(new(name, value));
        }

        foreach (var option in new[] { _container, _entity, _correlation, _kind, _since, _until })
            Add(option.Name[2..], parsed.GetValue(option));
        Add("node", parsed.GetValue(_node) is { } node ? CommonOptions.WithoutNodeKind(node) : null);
        Add("limit", $"{parsed.GetValue(_limit)}");
        Add("follow", parsed.GetValue(_follow) ? "true" : null);
        Add("payload", parsed.GetValue(common.Verbose) || common.IsJson(parsed) ? "true" : null);
        var (query, error) = EventQueryText.Parse(parameters, now, TimeZoneInfo.Local);
        return query ?? throw new CommandException(ExitCode.Usage, [error!.Error, "See: fabric events --help"]);
    }
}
