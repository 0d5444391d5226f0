using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Fabric.CommandLine;
using Fabric.CommandLine.Commands;
using Fabric.CommandLine.Output;
using Fabric.History;
using Fabric.Messages;
using Fabric.Ovs.Scratch;

namespace Fabric.Cli;

/// <summary><c>fabric replay</c>: steps through a journal, or loads a past flow table into a private ("scratch") Open vSwitch.</summary>
internal sealed class ReplayCommand(CommonOptions common)
{
    private readonly HistoryOptions _history = new();

    private readonly Option<string?> _from = new("--from") { Description = "Begin with this event or time. Default: the journal's first", HelpName = "WHEN" };

    private readonly Option<string?> _until = new("--until") { Description = "End with this event or time", HelpName = "WHEN" };

    private readonly Option<bool> _step = new("--step")
    {
        Description = "Wait after each event. Enter shows the next one, a number skips that many, q quits",
    };

    private readonly Option<string?> _into = new("--into")
    {
        Description = "Load the flows of that moment into a private Open vSwitch, for ovs-ofctl and ofproto/trace", HelpName = "ovs",
    };

    private readonly Option<string?> _end = new("--end") { Description = "Stop the private Open vSwitch in this folder and delete the folder", HelpName = "DIR" };

    public static Command Create(CommonOptions common) => new ReplayCommand(common).Create();

    private Command Create()
    {
        _into.AcceptOnlyFromAmong("ovs");
        var command = new Command("replay", "Replays the journal event by event, and shows what each event changed.")
        {
            _from, _until, _step, _into, _end, _history.Journals,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private async Task<int> RunAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_end) is { } folder)
            return StopScratchSwitch(folder);
        var now = DateTimeOffset.UtcNow;
        var from = HistoryOptions.ParseBound(parsed.GetValue(_from), "--from", now);
        var until = HistoryOptions.ParseBound(parsed.GetValue(_until), "--until", now);
        await using var history = await _history.OpenOneAsync(parsed, cancellationToken);
        if (parsed.GetValue(_into) is not null)
        {
            var scratch = await ReplaySwitch.StartAsync(history, await history.StateAtAsync(until, cancellationToken), cancellationToken);
            await ResultPrinter.WriteAsync(common, parsed, scratch, () => DiagnosticsJson.Default.ScratchSwitchInfo,
                (m, output) => ReplayView.WriteScratchSwitch(m, now, output));
            return ExitCode.Ok;
        }
        var last = until is null ? history.Extent.LastOrdering : (await history.FindMomentAsync(until, cancellationToken)).Ordering;
        await using var output = StdoutStream.Buffered();
        await ReplayAsync(parsed, history, from, last, now, output, cancellationToken);
        return ExitCode.Ok;
    }

    private async Task ReplayAsync(ParseResult parsed, NodeHistory history, EventBound? from, long last, DateTimeOffset now,
        TextOutput output, CancellationToken cancellationToken)
    {
        var (isJson, step) = (common.IsJson(parsed), parsed.GetValue(_step));
        var state = await Replay.InitialStateAsync(history, from, cancellationToken);
        var (events, skip) = (0L, 0L);
        await foreach (var replayed in Replay.RunAsync(history, state, last, cancellationToken))
        {
            (state, events) = (replayed.State, events + 1);
            if (skip > 0 && --skip > 0)
                continue;
            if (isJson)
            {
                var entry = EventEntries.Of(replayed.Event.Envelope, NodeHistory.Catalog, withPayload: false);
                output.Write($"{JsonSerializer.Serialize(new ReplayStep(entry, replayed.Changes), DiagnosticsJson.Default.ReplayStep)}\n");
            }
            else
            {
                ReplayView.WriteStep(replayed, now, output);
            }
            if (!step)
                continue;
            await output.FlushAsync(cancellationToken);
            if (PromptForStep() is not { } count)
                break;
            skip = count;
        }
        var summary = ReplaySummary.Of(state, events, null);
        if (isJson)
            output.Write($"{JsonSerializer.Serialize(summary, DiagnosticsJson.Default.ReplaySummary)}\n");
        else
            ReplayView.WriteSummary(summary, now, output);
    }

    /// <returns>How many events to advance until one is shown again; null to end.</returns>
    private static long? PromptForStep()
    {
        while (true)
        {
            TextOutput.Stderr.Write($"Enter, a number, or q> ");
            switch (Console.In.ReadLine()?.Trim())
            {
                case null or "q":
                    return null;
                case "":
                    return 1;
                case var text when long.TryParse(text.TrimStart('n', ' '), NumberStyles.None, CultureInfo.InvariantCulture, out var count)
                    && count > 0:
                    return count;
            }
        }
    }

    private static int StopScratchSwitch(string folder)
    {
        try
        {
            ScratchSwitch.Stop(folder);
            return ExitCode.Ok;
        }
        catch (ScratchSwitchException e)
        {
            throw new CommandException(ExitCode.Usage, e.Message, e);
        }
    }
}
