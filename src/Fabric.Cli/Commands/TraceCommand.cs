using System.CommandLine;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.CommandLine.Sources;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary><c>fabric trace SRC DST</c>, and <c>fabric explain drop SRC DST</c>, which shows only the trace's outcome.</summary>
internal sealed class TraceCommand
{
    private readonly HistoryOptions _history = new();
    private readonly PacketOptions _packet = new();
    private readonly SwitchOptions _switch = new();

    public static Command Create(CommonOptions common)
    {
        var trace = new TraceCommand();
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
        var trace = new TraceCommand();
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
        var query = _packet.ParseQuery(parsed);
        var at = HistoryOptions.ParseBound(parsed.GetValue(_history.At), _history.At.Name, DateTimeOffset.UtcNow);
        await using var journals = await JournalSet.OpenAsync(await _history.FindAsync(parsed, cancellationToken, QuerySubject.Of(query)), cancellationToken);
        await using var evaluator = await CreateEvaluatorAsync(parsed, journals, at, cancellationToken);
        return await TraceQuery.RunAsync(journals, query, evaluator, cancellationToken);
    }
}
