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

    public static Command Make(CommonOptions common)
    {
        var trace = new TraceCommand();
        return trace.Make("trace",
            """
            Follows a packet and its reply through each flow table and node, and names the flow that decides. Exit code 1: no reply arrives.

            Without --at and --journal, this host's Open vSwitch traces its current flows. With them, the flows of that moment are loaded into a
            private Open vSwitch, which is removed afterwards. No packet is sent.
            """, async (parsed, cancellationToken) =>
            {
                var answer = await trace.AnswerAsync(parsed, cancellationToken);
                await Answer.WriteAsync(common, parsed, answer, () => DiagnosticsJson.Default.TraceAnswer,
                    (a, output) => TraceView.Write(a, parsed.GetValue(common.Verbose), parsed.GetValue(common.AllNodes), output));
                return answer.IsAnswered ? ExitCode.Ok : ExitCode.Wrong;
            });
    }

    public static Command MakeExplainDrop(CommonOptions common)
    {
        var trace = new TraceCommand();
        return trace.Make("drop", "Shows which flow drops a packet or its reply, and why that flow is there.", async (parsed, cancellationToken) =>
        {
            await Answer.WriteAsync(common, parsed, await trace.AnswerAsync(parsed, cancellationToken), () => DiagnosticsJson.Default.TraceAnswer,
                (a, output) => TraceView.WriteEnd(a, parsed.GetValue(common.AllNodes), output));
            return ExitCode.Ok;
        });
    }

    private Command Make(string name, string description, Func<ParseResult, CancellationToken, Task<int>> run)
    {
        var command = new Command(name, description) { _history.At, _history.Journals, _switch.RunDirectory };
        _packet.AddTo(command);
        command.SetAction(run);
        return command;
    }

    /// <summary>Also replays the journals to the requested time, so that the private Open vSwitch for a past trace can start concurrently.</summary>
    private async Task<PacketEvaluator> CreateEvaluatorAsync(ParseResult parsed, JournalSet journals, EventBound? at, CancellationToken cancellationToken)
    {
        if (!_history.AreIn(parsed) && !FetchedJournals.Exist)
        {
            await journals.GoToAsync(at, cancellationToken);
            return PacketEvaluator.ForLiveSwitch(journals.Nodes[0].Name, parsed.GetValue(_switch.RunDirectory)!);
        }
        var starting = PacketEvaluator.StartScratchSwitchAsync(ProgressLine.Interrupt, cancellationToken);
        try
        {
            await journals.GoToAsync(at, cancellationToken);
            return await starting;
        }
        catch
        {
            await (await starting).DisposeAsync();
            throw;
        }
    }

    private async Task<TraceAnswer> AnswerAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var query = _packet.Question(parsed);
        var at = HistoryOptions.Bound(parsed.GetValue(_history.At), _history.At.Name, DateTimeOffset.UtcNow);
        await using var journals = await JournalSet.OpenAsync(await _history.FindAsync(parsed, cancellationToken, Subject.Of(query)), cancellationToken);
        await using var evaluator = await CreateEvaluatorAsync(parsed, journals, at, cancellationToken);
        return await TraceQuestion.AskAsync(journals, query, evaluator, cancellationToken);
    }
}
