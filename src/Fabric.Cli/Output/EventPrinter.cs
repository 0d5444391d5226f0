using System.Globalization;
using Fabric.CommandLine.Output;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>One line for each event: its time, the time since the same request's previous event, the entity, and what happened.</summary>
/// <param name="hasNodes">Whether the events come from several nodes, so that each line needs the node's name.</param>
internal sealed class EventPrinter(TextOutput output, bool verbose, bool hasNodes, DateTimeOffset now)
{
    private const int NodeColumns = 12;

    // Limits how many requests (correlation ids) are tracked. A request's events come close together, so all are forgotten at the limit.
    private const int MaxCorrelations = 4096;

    private readonly Dictionary<CorrelationId, DateTimeOffset> _lastEventTimes = [];

    private readonly int _columns = Terminal.Columns(verbose);

    public void Write(EventEntry e)
    {
        var node = hasNodes ? $"{e.Node,-NodeColumns}  " : "";
        EscapedText line = $"{Humanize.Time(e.Time, now)}  {TrackElapsed(e),10}  {node}{Humanize.ShortIds(e.Stream.Value),-27}  {Humanize.ShortIds(e.Text)}";
        output.WriteLine(Terminal.Truncate(line.ToString(), _columns));
        if (!verbose)
            return;
        output.Write($"    #{e.Ordering} {e.Manifest} of {e.Stream}#{e.SequenceNr}, hlc {e.Hlc}, correlation {e.Correlation}"
            + $"{(e.Causation is { } cause ? $", caused by {cause}" : "")}"
            + $"{(e.ObjectRef is { } o ? $", {o}, uid {o.Uid}, resource version {o.ResourceVersion}" : "")}\n");
        if (e.Payload is { } payload)
            output.Write($"    {payload.GetRawText()}\n");
    }

    private string TrackElapsed(EventEntry e)
    {
        if (e.Correlation == CorrelationId.None)
            return "";
        if (_lastEventTimes.Count >= MaxCorrelations)
            _lastEventTimes.Clear();
        var text = _lastEventTimes.TryGetValue(e.Correlation, out var before)
            ? $"+{(e.Time - before).TotalMilliseconds.ToString("0", CultureInfo.InvariantCulture)} ms"
            : "";
        _lastEventTimes[e.Correlation] = e.Time;
        return text;
    }
}
