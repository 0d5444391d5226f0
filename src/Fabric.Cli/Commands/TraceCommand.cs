using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric trace SRC DST</c>, and <c>fabric explain drop SRC DST</c>, which shows only the trace's outcome.</summary>
internal sealed class TraceCommand(CommonOptions options)
{
    private readonly HistoryOptions _history = new();
    private readonly PacketOptions _packet = new(options);
    private readonly SwitchOptions _switch = new();

    public static Command Create(CommonOptions common)
    {
        var trace = new TraceCommand(common);
        return trace.Create("trace",
            """
            Follows a packet and its reply through each flow table and node, and names the flow that decides. Exit code 1: no reply arrives.

            Without --at and --journal, this host's Open vSwitch traces its current flows. With them, the flows of that moment are loaded into a
            private Open vSwitch, which is removed afterwards. No packet is sent.
            """, async (parsed, cancellationToken) =>
            {
                var result = await trace.TraceAsync(parsed, cancellationToken);
                await ResultPrinter.WriteAsync(common, parsed, result, () => DiagnosticsJson.Default.TraceResult,
                    (a, output) => TraceView.Write(a, parsed.GetValue(common.Verbose), parsed.GetValue(common.AllNodes), output));
                return result.IsAnswered ? ExitCode.Ok : ExitCode.Failure;
            });
    }

    public static Command CreateExplainDrop(CommonOptions common)
    {
        var trace = new TraceCommand(common);
        return trace.Create("drop", "Shows which flow drops a packet or its reply, and why that flow is there.", async (parsed, cancellationToken) =>
        {
            await ResultPrinter.WriteAsync(common, parsed, await trace.TraceAsync(parsed, cancellationToken), () => DiagnosticsJson.Default.TraceResult,
                (a, output) => TraceView.WriteVerdict(a, parsed.GetValue(common.AllNodes), output));
            return ExitCode.Ok;
        });
    }

    private Command Create(string name, string description, Func<ParseResult, CancellationToken, Task<int>> run)
    {
        var command = new Command(name, description) { _history.At, _history.Journals, _switch.RunDirectory };
        _packet.AddTo(command);
        command.SetAction(run);
        return command;
    }

    /// <summary>Creates the evaluator, and replays the journals to the requested time. A past trace's private Open vSwitch starts meanwhile.</summary>
    private async Task<PacketEvaluator> CreateEvaluatorAsync(ParseResult parsed, JournalSet journals, EventBound? at, CancellationToken cancellationToken)
    {
        if (!_history.AreSpecified(parsed) && !FetchedJournals.AreInUse)
        {
            await journals.LoadStateAtAsync(at, cancellationToken);
            return PacketEvaluator.ForLiveSwitch(journals.Nodes[0].Name, parsed.GetValue(_switch.RunDirectory)!);
        }
        var starting = PacketEvaluator.StartScratchSwitchAsync(ProgressLine.WriteMessage, cancellationToken);
        try
        {
            await journals.LoadStateAtAsync(at, cancellationToken);
            return await starting;
        }
        catch
        {
            await (await starting).DisposeAsync();
            throw;
        }
    }

    private async Task<TraceResult> TraceAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var packet = _packet.Read(parsed);
        var literal = packet.ToLiteralQuery();
        var at = HistoryOptions.ParseBound(parsed.GetValue(_history.At), _history.At.Name, DateTimeOffset.UtcNow);
        TraceResult? first = null;
        if (packet.IsLiteral)
        {
            (first, var areEndsKnown) = await TraceAsync(literal, at, parsed, cancellationToken);
            if (areEndsKnown)
                return first;
        }
        try
        {
            using var lookup = await _history.OpenLookupAsync(parsed, null, at, cancellationToken);
            var (query, notFound) = await packet.ResolveAsync(lookup);
            if (first is not null && query == literal)
                return notFound is null ? first : throw notFound;
            var (result, isKnown) = await TraceAsync(query, at, parsed, cancellationToken);
            return isKnown || notFound is null ? result : throw packet.SourceKindError ?? notFound;
        }
        catch (CommandException e) when (e.IsNotFound && first is not null)
        {
            // The first trace's verdict names the end that is not attached.
            return packet.SourceKindError is { } error ? throw error : first;
        }
    }

    /// <returns>The trace, and whether the nodes know both of its ends.</returns>
    private async Task<(TraceResult Result, bool IsKnown)> TraceAsync(
        PacketQuery query, EventBound? at, ParseResult parsed, CancellationToken cancellationToken)
    {
        // Only a trace shows which further nodes decide, such as those of a Service's endpoints or of an egress IP.
        var (subjects, followed) = (QuerySubject.Of(query), new HashSet<NodeName>());
        var paths = await _history.FindAsync(parsed, cancellationToken, subjects);
        while (true)
        {
            var (result, isKnown, unvisited) = await TraceAsync(paths, query, at, parsed, cancellationToken);
            QuerySubject[] further = [.. unvisited.Where(followed.Add).Select(node => new QuerySubject("the next hop", null) { Node = node })];
            subjects = [.. subjects, .. further];
            var more = further.Length == 0 ? paths : await _history.FindAsync(parsed, cancellationToken, subjects);
            if (more.Length <= paths.Length)
                return (result, isKnown);
            paths = more;
        }
    }

    private async Task<(TraceResult Result, bool IsKnown, NodeName[] Unvisited)> TraceAsync(
        string[] paths, PacketQuery query, EventBound? at, ParseResult parsed, CancellationToken cancellationToken)
    {
        await using var journals = await JournalSet.OpenAsync(paths, cancellationToken);
        await using var evaluator = await CreateEvaluatorAsync(parsed, journals, at, cancellationToken);
        var destination = ITraceStep.All.Aggregate(Destination.Untranslated, (found, step) => step.Resolve(found, journals.Nodes, query));
        var isKnown = IsAttached(query.Source) && (IsAttached(query.Target) || destination is not { Endpoints: null, Fault: null });
        var (result, unvisited) = await TraceQuery.FollowAsync(journals, query, evaluator, cancellationToken);
        return (result, isKnown, unvisited);

        bool IsAttached(PacketEndpoint end) => end.Pod is null || journals.Nodes.Any(node => node.State.Ports.Values.Any(end.Matches));
    }
}
