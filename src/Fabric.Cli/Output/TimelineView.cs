using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.History;

namespace Fabric.Cli;

/// <summary>Prints a pod's attach and detach attempts, stage by stage, with a bar that shows where the time went.</summary>
internal sealed class TimelineView(TextOutput output, DateTimeOffset now)
{
    private const int BarWidth = 24;

    public void Write(PodTimelineResult result)
    {
        var lastHeading = "";
        foreach (var attempt in result.Attempts)
        {
            var heading = $"{(attempt.Pod is { } pod ? $"{pod}, uid {pod.Uid}, " : "")}{Humanize.ShortIds(attempt.Attachment.ToString())}";
            if (heading != lastHeading)
                output.Write($"{lastHeading = heading}\n");
            Write(attempt);
        }
    }

    private void Write(TimelineAttempt attempt)
    {
        var end = attempt.Failure is { } failure ? $", FAILED: {failure}" : attempt.IsFinished ? "" : ", not finished";
        output.Write($"  {attempt.Operation} at {Humanize.Time(attempt.Began, now)}, {Milliseconds(attempt.Milliseconds)}, "
            + $"request {attempt.Correlation}{end}\n");
        foreach (var stage in attempt.Stages)
        {
            output.Write($"    {Milliseconds(stage.Milliseconds),10}  {Bar(attempt, stage)}  {stage.Name,-15}  "
                + $"{Humanize.ShortIds(stage.Text)}\n");
        }
    }

    /// <summary>Marks the time since the previous stage as a part of the attempt's whole time.</summary>
    private static string Bar(TimelineAttempt attempt, TimelineStage stage)
    {
        if (attempt.Milliseconds <= 0)
            return new string('.', BarWidth);
        var from = (int)Math.Floor((stage.Milliseconds - stage.DurationMs) / attempt.Milliseconds * BarWidth);
        var to = (int)Math.Ceiling(stage.Milliseconds / attempt.Milliseconds * BarWidth);
        var length = stage.DurationMs > 0 ? Math.Max(1, Math.Min(BarWidth, to) - from) : 0;
        return (new string('.', from) + new string('#', length)).PadRight(BarWidth, '.');
    }

    private static string Milliseconds(double milliseconds) => string.Create(CultureInfo.InvariantCulture, $"{milliseconds:0.#} ms");
}
