using System.Diagnostics.CodeAnalysis;
using System.Globalization;

namespace Fabric.Messages;

/// <summary>An inclusive bound of a range of events: a position in the journal, or a time.</summary>
/// <param name="Ordering">Set if and only if <paramref name="Time"/> is not.</param>
public sealed record EventBound(long? Ordering, DateTimeOffset? Time)
{
    private static readonly string[] s_timesOfDay = ["HH:mm", "HH:mm:ss", "HH:mm:ss.FFF"];

    /// <summary>
    /// Reads <c>#ORDERING</c>, a duration before <paramref name="now"/> (<c>10m</c>, <c>-10m</c>, <c>10 min ago</c>), a time of day within the last 24
    /// hours (<c>02:55</c>), <c>now</c>, <c>today</c> and <c>yesterday</c>, a date with or without a time (<c>2026-05-04 03:02</c>), or RFC 3339.
    /// </summary>
    /// <param name="zone">The time zone of dates and times of day; UTC if null.</param>
    public static bool TryParse(string text, DateTimeOffset now, [NotNullWhen(true)] out EventBound? bound, TimeZoneInfo? zone = null)
    {
        text = text.Trim();
        zone ??= TimeZoneInfo.Utc;
        bound = null;
        if (text.StartsWith('#'))
        {
            if (long.TryParse(text.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out var ordering))
                bound = new EventBound(ordering, null);
        }
        else if (ParseTime(text, now, zone) is { } time)
            bound = new EventBound(null, time);
        return bound is not null;
    }

    /// <summary>Whether the text is a date whose order of day and month is unclear: <c>04/05/2026</c>.</summary>
    public static bool IsAmbiguousDate(string text) =>
        text.Trim().Split(' ')[0].Split('/', '.', '-') is [{ Length: 1 or 2 } first, { Length: 1 or 2 } second, { Length: 2 or 4 } year]
        && (first + second + year).All(char.IsAsciiDigit);

    public override string ToString() => Ordering is { } o ? $"#{o}" : Rfc3339TimeConverter.Text(Time!.Value);

    private static DateTimeOffset? ParseTime(string text, DateTimeOffset now, TimeZoneInfo zone)
    {
        if (text == "now")
            return now;
        if (TryParseDuration(text, out var ago))
            return ago > now - DateTimeOffset.MinValue ? DateTimeOffset.MinValue : now - ago;
        if (TryParseTimeOfDay(text, out var time))
            return LastOccurrence(time, now, zone);
        // RFC 3339; without a zone it is UTC.
        if (text.Length >= 19 && text[10] is 'T' or 't')
        {
            return DateTimeOffset.TryParse(text, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var moment)
                ? moment.ToUniversalTime()
                : null;
        }
        var space = text.IndexOf(' ', StringComparison.Ordinal);
        var (day, rest) = space < 0 ? (text, "00:00") : (text[..space], text[space..].Trim());
        return ParseDay(day, now, zone) is { } date && TryParseTimeOfDay(rest, out time) ? ToUtc(date, time, zone) : null;
    }

    private static DateOnly? ParseDay(string text, DateTimeOffset now, TimeZoneInfo zone) => text switch
    {
        "today" => Today(now, zone),
        "yesterday" => Today(now, zone).AddDays(-1),
        _ => DateOnly.TryParseExact(text, "yyyy-MM-dd", CultureInfo.InvariantCulture, DateTimeStyles.None, out var date) ? date : null,
    };

    private static DateTimeOffset LastOccurrence(TimeOnly time, DateTimeOffset now, TimeZoneInfo zone)
    {
        var today = Today(now, zone);
        var at = ToUtc(today, time, zone);
        return at <= now ? at : ToUtc(today.AddDays(-1), time, zone);
    }

    private static DateOnly Today(DateTimeOffset now, TimeZoneInfo zone) => DateOnly.FromDateTime(TimeZoneInfo.ConvertTime(now, zone).DateTime);

    private static DateTimeOffset ToUtc(DateOnly day, TimeOnly time, TimeZoneInfo zone)
    {
        var local = day.ToDateTime(time);
        var offset = zone.GetUtcOffset(local);
        // In a zone ahead of UTC, the first hours of year 1 lie before DateTimeOffset's range.
        return local.Ticks < offset.Ticks ? DateTimeOffset.MinValue : new DateTimeOffset(local, offset).ToUniversalTime();
    }

    private static bool TryParseTimeOfDay(string text, out TimeOnly time) =>
        TimeOnly.TryParseExact(text, s_timesOfDay, CultureInfo.InvariantCulture, DateTimeStyles.None, out time);

    private static bool TryParseDuration(string text, out TimeSpan duration)
    {
        duration = default;
        text = text.StartsWith('-') ? text[1..] : text;
        text = text.EndsWith(" ago", StringComparison.Ordinal) ? text[..^4] : text;
        var digits = text.TakeWhile(char.IsAsciiDigit).Count();
        if (!uint.TryParse(text.AsSpan(0, digits), NumberStyles.None, CultureInfo.InvariantCulture, out var n))
            return false;
        var unit = text[digits..].Trim() switch
        {
            "s" or "sec" or "second" or "seconds" => 1L,
            "m" or "min" or "minute" or "minutes" => 60,
            "h" or "hr" or "hour" or "hours" => 3600,
            "d" or "day" or "days" => 86400,
            "w" or "week" or "weeks" => 7 * 86400,
            _ => 0,
        };
        // Longer than DateTimeOffset's range, and still within TimeSpan's.
        const long tenThousandYears = 10_000L * 366 * 86400;
        duration = TimeSpan.FromSeconds(Math.Min(n * unit, tenThousandYears));
        return unit > 0;
    }
}
