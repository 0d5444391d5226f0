using System.CommandLine;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.Messages;
using Fabric.Policy;

namespace Fabric.FlowRecords;

/// <summary><c>fabric observe</c>: shows flow records. A team (a namespace-scoped user) sees only those of its namespace.</summary>
internal sealed class ObserveCommand(CommonOptions common)
{
    private const int DefaultRows = 50;

    private readonly Option<string?> _since = new("--since")
    {
        Description = "Show traffic totals since this time, instead of live traffic: 10m, 02:30, 2026-05-04T03:02:01Z", HelpName = "WHEN",
    };

    private readonly Option<string?> _until = new("--until") { Description = "The end of the time range. Default: now", HelpName = "WHEN" };
    private readonly Option<string?> _top = new("--top") { Description = "Show the top talkers, summed by these groups", HelpName = "workloads|pods|namespaces|nodes" };
    private readonly Option<bool> _failed =
        new("--failed") { Description = "Only flows with denied or failed attempts, connections that failed later, or DNS errors" };

    private readonly Option<bool> _why = new("--why") { Description = "Show the events that led to the verdict of the newest matching record" };
    private readonly Option<int?> _limit = new("--limit") { Description = $"The row limit. Default: {DefaultRows} in a table, all in JSON", HelpName = "N" };

    private readonly Option<string[]> _journals = new("--journal")
    {
        Description = $"Read a support bundle, or the {TrafficFile.Name} beside a journal; give one for each node. Without --since, it shows all records",
        HelpName = "PATH",
    };

    private readonly NameArgument _name = new("NAME", "Only flows from, to or through", NameKinds.Target) { Arity = ArgumentArity.ZeroOrOne };
    private readonly NameOption _pod = new("--pod", "Only flows from or to", NameKinds.Pods) { SearchesAllNamespaces = true };
    private readonly NameOption _service = new("--service", "Only flows through", NameKinds.Service | NameKinds.Port) { SearchesAllNamespaces = true };
    private readonly NamespaceOptions _namespaces = new(common, NamespaceUse.Filter);

    private readonly Option<string?>[] _filter =
    [
        new("--address") { Description = "Only flows from or to this address or CIDR", HelpName = "ADDR" },
        new("--port", "-p") { Description = "Only flows to this port of the target or the Service", HelpName = "N" },
        new("--proto") { Description = "Only flows of this protocol", HelpName = "tcp|udp|sctp|icmp" },
        new("--verdict") { Description = "Only flows with this verdict", HelpName = "allowed|denied|audit" },
        new("--domain") { Description = "Only flows to this domain name, or to all below it: '*.example.org'", HelpName = "NAME" },
    ];

    public static string[] Examples { get; } =
    [
        "fabric observe -n shop", "fabric observe deploy/web -n shop", "fabric observe svc/db:5432 -A --since 10m", "fabric observe --since 1h --failed",
        "fabric observe --since 1h --top workloads", "fabric observe --since 7d --pod shop/db-0 --verdict denied --why",
        "fabric observe --since 10m --service shop/web -o json | jq .flow.target.pod", "fabric observe --journal incident.tar.gz --verdict denied",
        "fabric observe --since 1d --domain '*.amazonaws.com'",
    ];

    public Command Create()
    {
        var command = new Command("observe",
            $"Shows the cluster's connections and their verdicts, live or summed over a time range. Exit code {ExitCode.Unreachable}: a node did not answer.");
        command.Add(_name);
        _namespaces.AddTo(command);
        foreach (var option in (Option[])[_since, _until, _pod, _service, .. _filter, _failed, _top, _why, _limit, _journals])
            command.Add(option);
        _top.AcceptOnlyFromAmong("workloads", "pods", "namespaces", "nodes");
        command.SetAction(RunAsync);
        return command;
    }

    public static async Task WarnAsync(ClusterTraffic traffic)
    {
        ProgressLine.End();
        foreach (var warning in traffic.Warnings(time => Humanize.Time(time, DateTimeOffset.UtcNow)))
            ProgressLine.WriteMessage($"fabric: {warning}");
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var (readings, since, until) = (ReadNames(parsed), HistoryOptions.ParseTime(parsed, _since), HistoryOptions.ParseTime(parsed, _until));
        if (until < since)
            throw new CommandException(ExitCode.Usage, "the time range is empty: --until must be later than --since");
        if (parsed.GetValue(_limit) < 1)
            throw new CommandException(ExitCode.Usage, $"--limit {parsed.GetValue(_limit)} must be at least 1");
        var node = ReadNode(parsed);
        using var agent = new AgentClient(parsed.GetValue(common.AdminSocket)!);
        var files = parsed.GetValue(_journals) ?? [];
        if (files.Length == 0 && since is null && until is null && parsed.GetValue(_top) is null && !parsed.GetValue(_why))
        {
            await FollowAsync(parsed, (from, token) => ObservedName.QueryAsync(readings, filter =>
                ClusterTraffic.QueryForTeamAsync(common.Team, agent, node, new TrafficQuery(from, null, filter), token, isLive: true)), cancellationToken);
            return ExitCode.Ok;
        }
        var start = since ?? (files.Length > 0 ? DateTimeOffset.UnixEpoch : (until ?? DateTimeOffset.UtcNow).AddHours(-1));
        using var offline = new OfflineTraffic();
        await offline.OpenAsync(files, cancellationToken);
        var traffic = await ObservedName.QueryAsync(readings, async filter => files.Length > 0
            ? offline.Read(node, new TrafficQuery(start, until, filter), cancellationToken)
            : await ClusterTraffic.QueryForTeamAsync(common.Team, agent, node, new TrafficQuery(start, until, filter), cancellationToken));
        if (traffic.Records.IsEmpty && (ReadOption(parsed, _pod)?.KindError ?? ReadOption(parsed, _service)?.KindError) is { } wrongKind)
            throw wrongKind;
        if (parsed.GetValue(_why))
            return await ExplainAsync(parsed, traffic, [.. offline.Journals], cancellationToken);
        await using (var output = StdoutStream.Buffered())
            Write(parsed, traffic, output);
        await WarnAsync(traffic);
        return traffic.Unresponsive.IsEmpty ? ExitCode.Ok : ExitCode.Unreachable;
    }

    private void Write(ParseResult parsed, ClusterTraffic traffic, TextOutput output)
    {
        var (isJson, records) = (common.IsJson(parsed), traffic.Records);
        var limit = parsed.GetValue(_limit) ?? (isJson ? int.MaxValue : DefaultRows);
        var top = parsed.GetValue(_top) is { } groups ? TrafficSummary.Of(records, GroupOf(groups)) : default;
        if (isJson && !top.IsDefault)
            output.WriteLine(JsonSerializer.Serialize(
                new TopTalkers([.. top.Take(limit)], traffic.Omitted, traffic.Losses, traffic.Unresponsive), TopTalkersJson.Default.TopTalkers));
        else if (isJson)
            WriteJson(records.TakeLast(limit), output);
        else if (records.IsEmpty)
            output.WriteLine("no flow record matches in that time range");
        else if (!top.IsDefault)
            TrafficView.WriteTop(top.Take(limit), output);
        else
            TrafficView.Write(records.TakeLast(limit), parsed.GetValue(common.Verbose), DateTimeOffset.UtcNow, output);
        if (!isJson && (top.IsDefault ? records.Length : top.Length) - limit is > 0 and var more)
            output.Write($"and {more} {(top.IsDefault ? "earlier" : "smaller")} ones; --limit shows more\n");
        if (!isJson && top.IsDefault && records.Any(r => r.Flow.Verdict == TrafficVerdict.Denied))
            output.WriteLine("--verdict denied --why shows the change that caused the newest denial");
    }

    private async Task FollowAsync(
        ParseResult parsed, Func<DateTimeOffset, CancellationToken, Task<ClusterTraffic>> querySince, CancellationToken cancellationToken)
    {
        await using var output = StdoutStream.Buffered();
        var isFirst = true;
        await foreach (var traffic in new LiveTraffic(querySince, TimeProvider.System).FollowAsync(cancellationToken))
        {
            await WarnAsync(traffic);
            if (isFirst)
                ProgressLine.WriteMessage("Showing new traffic until Ctrl-C. --since shows the past.");
            isFirst = false;
            if (common.IsJson(parsed))
                WriteJson(traffic.Records, output);
            else
            {
                foreach (var record in traffic.Records)
                    output.WriteLine(TrafficView.FormatLine(record, DateTimeOffset.UtcNow));
            }
            await output.FlushAsync(cancellationToken);
        }
    }

    /// <param name="journals">Empty to fetch the agents' journals.</param>
    private async Task<int> ExplainAsync(ParseResult parsed, ClusterTraffic traffic, string[] journals, CancellationToken cancellationToken)
    {
        await WarnAsync(traffic);
        var record = traffic.Records.LastOrDefault()
            ?? throw new CommandException(ExitCode.Failure, "no flow record matches in that time range: look further back with --since");
        if (!common.IsJson(parsed))
        {
            await using var output = StdoutStream.Buffered();
            output.Write($"{TrafficView.FormatLine(record, DateTimeOffset.UtcNow)}\n\n");
            if (TrafficFormat.MasqueradeAddress(record.Flow) is { } address)
                output.Write($"A node has masqueraded this client, so the target's policies see it as {address}.\n\n");
        }
        return await parsed.RootCommandResult.Command
            .Parse([.. TrafficFormat.WhyArguments(record, common.Team?.MaxRange), "-o", parsed.GetValue(common.Output)!,
                .. parsed.GetValue(common.Verbose) ? ["-v"] : Array.Empty<string>(),
                "--admin-socket", parsed.GetValue(common.AdminSocket)!, .. journals.SelectMany(path => new[] { "--journal", path })])
            .InvokeAsync(new InvocationConfiguration { EnableDefaultExceptionHandler = false, ProcessTerminationTimeout = null }, cancellationToken);
    }

    /// <summary>The node whose records are shown; null for all.</summary>
    private NodeName? ReadNode(ParseResult parsed)
    {
        var named = _namespaces.Read(parsed).ReadSelection(parsed, _name)?.Name is { Kind: EndpointKind.Node } name ? name.Name : null;
        if (named is not null && parsed.GetValue(common.Node) is not null)
            throw new CommandException(ExitCode.Usage, $"node/{named} and --node mean the same: give one of them");
        return (named ?? parsed.GetValue(common.Node)) is { } text ? CommonOptions.ParseNode(text) : null;
    }

    /// <returns>Null if the option is missing, or is a single word, which the filter matches in all namespaces.</returns>
    private NameSelection? ReadOption(ParseResult parsed, NameOption option) =>
        parsed.GetValue(option)?.Contains('/', StringComparison.Ordinal) == true ? _namespaces.Read(parsed).ReadSelection(parsed, option) : null;

    /// <summary>The filters that the names may stand for, the preferred one first.</summary>
    private List<ObservedName> ReadNames(ParseResult parsed)
    {
        var scope = _namespaces.Read(parsed);
        var name = scope.ReadSelection(parsed, _name)?.Name;
        var filter = ParseFilter(parsed) with { Namespace = scope.Selected, Pod = parsed.GetValue(_pod), Service = parsed.GetValue(_service) };
        IEnumerable<ObservedName> readings = [new ObservedName(filter)];
        if (ReadOption(parsed, _pod)?.Name is { Kind: not EndpointKind.Any } pod)
            readings = readings.SelectMany(others => ObservedName.ReadingsOf(pod, others with { Filter = others.Filter with { Pod = null } }));
        if (ReadOption(parsed, _service)?.Name is { } service)
            readings = readings.SelectMany(others => ObservedName.ReadingsOf(service with { Kind = EndpointKind.Service }, others));
        if (name is null or { Kind: EndpointKind.Node })
            return [.. readings];
        var isRepeated = name.Kind switch
        {
            EndpointKind.Address => filter.Address is not null,
            EndpointKind.Domain => filter.Domain is not null,
            EndpointKind.Service => filter.Service is not null,
            _ => filter.Pod is not null,
        };
        return isRepeated
            ? throw new CommandException(ExitCode.Usage, $"{parsed.GetValue(_name)} and an option select the same kind of object: give one of them")
            : [.. readings.SelectMany(others => ObservedName.ReadingsOf(name, others))];
    }

    private TrafficFilter ParseFilter(ParseResult parsed)
    {
        try
        {
            return TrafficFilter.Parse(name => Array.Find(_filter, option => option.Name == $"--{name}") is { } given ? parsed.GetValue(given) : null)
                with { OnlyFailed = parsed.GetValue(_failed) };
        }
        catch (TrafficFilterException e)
        {
            throw new CommandException(ExitCode.Usage, $"--{e.Message}", e);
        }
    }

    private static void WriteJson(IEnumerable<TrafficRecord> records, TextOutput output)
    {
        foreach (var record in records)
            output.Write($"{JsonSerializer.Serialize(record, TrafficJson.Default.TrafficRecord)}\n");
    }

    private static Func<TrafficEnd, string> GroupOf(string groups) => groups switch
    {
        "pods" => end => $"{end}",
        "namespaces" => end => end.Namespace ?? $"({EnumNames.Of(end.Kind)})",
        "nodes" => end => end.Node?.Value ?? "(external)",
        _ => end => end.WorkloadName,
    };
}
