using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.History;

namespace Fabric.Cli;

/// <summary>Prints a pod's attach and detach attempts, stage by stage, with a bar that shows where the time went.</summary>
internal sealed class TimelineView(TextWriter output, DateTimeOffset now)
{
    private const int BarWidth = 24;

    public void Write(PodTimelineResult a)
    {
        var lastHeading = "";
        foreach (var run in a.Runs)
        {
            var heading = $"{(run.Pod is { } pod ? $"{pod}, uid {pod.Uid}, " : "")}{Humanize.ShortIds(run.Attachment.ToString())}";
            if (heading != lastHeading)
                output.Write($"{lastHeading = heading}\n");
            Write(run);
        }
    }

    private void Write(TimelineAttempt run)
    {
        var end = run.Failure is { } failure ? $", FAILED: {failure}" : run.IsOver ? "" : ", not finished";
        output.Write($"  {run.Operation} at {Humanize.Time(run.Began, now)}, {Milliseconds(run.Milliseconds)}, "
            + $"request {run.Correlation}{end}\n");
        foreach (var stage in run.Stages)
        {
            output.Write($"    {Milliseconds(stage.Milliseconds),10}  {Bar(run, stage)}  {stage.Name,-15}  "
                + $"{Humanize.ShortIds(stage.Text)}\n");
        }
    }

    /// <summary>Marks the time since the previous stage as a part of the attempt's whole time.</summary>
    private static string Bar(TimelineAttempt run, TimelineStage stage)
    {
        if (run.Milliseconds <= 0)
            return new string('.', BarWidth);
        var from = (int)Math.Floor((stage.Milliseconds - stage.Took) / run.Milliseconds * BarWidth);
        var to = (int)Math.Ceiling(stage.Milliseconds / run.Milliseconds * BarWidth);
        var length = stage.Took > 0 ? Math.Max(1, Math.Min(BarWidth, to) - from) : 0;
        return (new string('.', from) + new string('#', length)).PadRight(BarWidth, '.');
    }

    private static string Milliseconds(double milliseconds) => string.Create(CultureInfo.InvariantCulture, $"{milliseconds:0.#} ms");
}
