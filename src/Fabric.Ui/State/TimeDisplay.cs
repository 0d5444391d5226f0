using System.Globalization;

namespace Fabric.Ui.State;

/// <summary>Formats times in the local time zone, as the CLI does.</summary>
public static class TimeDisplay
{
    /// <summary>03:02:01, with milliseconds if there are any.</summary>
    public static string Time(DateTimeOffset time) => Text(time, time.Millisecond == 0 ? "HH:mm:ss" : "HH:mm:ss.fff");

    public static string Day(DateTimeOffset time) => Text(time, "yyyy-MM-dd");

    /// <summary>The shortest format that distinguishes times in a range of this length.</summary>
    public static string Short(DateTimeOffset time, TimeSpan range) => range switch
    {
        { TotalDays: > 2 } => Text(time, "MM-dd HH:mm"),
        { TotalMinutes: > 20 } => Text(time, "HH:mm"),
        _ => Text(time, "HH:mm:ss"),
    };

    private static string Text(DateTimeOffset time, string format) => time.ToLocalTime().ToString(format, CultureInfo.InvariantCulture);
}
