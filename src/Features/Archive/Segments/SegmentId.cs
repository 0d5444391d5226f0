using System.Globalization;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Archive;

/// <summary>Identifies a piece of one node's history, which lies within one hour. Its times have whole milliseconds.</summary>
/// <param name="Series">When the unbroken sequence of segments began. A reinstallation or a replaced journal begins another.</param>
/// <param name="To">Exclusive.</param>
public sealed record SegmentId(NodeName Node, DateTimeOffset Series, DateTimeOffset From, DateTimeOffset To)
{
    public const string Folder = "segments/";

    private const string HourFormat = "yyyy-MM-dd'T'HH", Extension = ".seg";

    /// <summary>Whether it begins with the node's state, so that it needs no earlier segment.</summary>
    [JsonIgnore]
    public bool IsSelfContained => From == Series || From == HourOf(From);

    [JsonIgnore]
    public bool IsValid => Node != default && DateTimeOffset.UnixEpoch < Series && Series <= From && From < To && To - HourOf(From) <= TimeSpan.FromHours(1);

    /// <summary>Its key in the storage.</summary>
    [JsonIgnore]
    public string Key => $"{FolderOf(From)}{Node}/{Series.ToUnixTimeMilliseconds()}-{From.ToUnixTimeMilliseconds()}-{To.ToUnixTimeMilliseconds()}{Extension}";

    public static DateTimeOffset HourOf(DateTimeOffset time) => Floor(time, TimeSpan.FromHours(1));

    public static DateTimeOffset Floor(DateTimeOffset time, TimeSpan unit) => new(time.UtcTicks - time.UtcTicks % unit.Ticks, TimeSpan.Zero);

    public static string FolderOf(DateTimeOffset time) => $"{Folder}{time.UtcDateTime.ToString(HourFormat, CultureInfo.InvariantCulture)}/";

    /// <returns>Null if it is not the name of an hour's folder.</returns>
    public static DateTimeOffset? ParseHour(string name) =>
        DateTimeOffset.TryParseExact(name, HourFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var hour) ? hour : null;

    /// <returns>Null if it is not the key of a segment.</returns>
    public static SegmentId? Parse(string key) =>
        key.Split('/') is [_, _, var name, var times] && NodeName.TryParse(name, null, out var node)
        && Array.ConvertAll(Path.GetFileNameWithoutExtension(times).Split('-'), ParseTime) is [{ } series, { } from, { } to]
        && new SegmentId(node, series, from, to) is { IsValid: true } id && id.Key == key ? id : null;

    /// <summary>Whether this segment includes all of the other. Repeated uploads and merges produce such overlaps.</summary>
    public bool Covers(SegmentId other) => Series == other.Series && From <= other.From && To >= other.To;

    /// <summary>Whether this continues the other without a gap.</summary>
    public bool Follows(SegmentId other) => Series == other.Series && From <= other.To && To > other.To;

    private static DateTimeOffset? ParseTime(string text) =>
        text.Length <= 14 && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            ? DateTimeOffset.FromUnixTimeMilliseconds(milliseconds)
            : null;
}
