using Fabric.Ui.State;

namespace Fabric.Ui.Timeline;

/// <summary>The time range that the timeline shows.</summary>
internal sealed class TimelineWindow
{
    public const string SpanParameter = "span";
    public const string IdleParameter = "idle";

    /// <summary>The selectable lengths. Null means the whole journals.</summary>
    public static readonly (string Name, string Label, TimeSpan? Length)[] Spans =
    [
        ("all", "everything", null), ("1d", "1 day", TimeSpan.FromDays(1)), ("6h", "6 hours", TimeSpan.FromHours(6)), ("1h", "1 hour", TimeSpan.FromHours(1)),
        ("10m", "10 minutes", TimeSpan.FromMinutes(10)),
    ];

    /// <summary>The shortest range shown. Without it, a very short journal would be drawn as one wide bar.</summary>
    private static readonly TimeSpan s_minLength = TimeSpan.FromMinutes(1);

    private TimeSpan? _length;

    public DateTimeOffset From { get; private set; }

    public DateTimeOffset To { get; private set; }

    public static string SpanOf(ViewState state) => Spans.Any(s => s.Name == state[SpanParameter]) ? state[SpanParameter]! : Spans[0].Name;

    /// <summary>
    /// Shows the newest events if the selected time is near them. Otherwise the window moves only if its length has changed or the selected time is
    /// outside it, so that it stays fixed while the user drags.
    /// </summary>
    public void Update(TimelineReader.TimelineData data, ViewState state)
    {
        var length = Spans.Single(s => s.Name == SpanOf(state)).Length;
        if (length is not { } span || span >= data.Last - data.First)
            (From, To) = (data.First, data.Last);
        else if (state.At is not { } at || at >= data.Last - span / 4)
            (From, To) = (data.Last - span, data.Last);
        else if (length != _length || at < From || at > To)
            (From, To) = (at - span / 2, at + span / 2);
        if (To - From < s_minLength)
            From = To - s_minLength;
        _length = length;
    }
}
