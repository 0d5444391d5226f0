using System.Text.Json.Serialization;

namespace Fabric.Diagnosis;

/// <summary>A time interval. A bound that lies outside the data that was read is MinValue or MaxValue.</summary>
public readonly record struct Period(DateTimeOffset From, DateTimeOffset To)
{
    public static Period Always => Since(DateTimeOffset.MinValue);

    /// <summary>Whether the interval is still ongoing at the end of the data.</summary>
    [JsonIgnore]
    public bool IsOpen => To == DateTimeOffset.MaxValue;

    [JsonIgnore]
    public bool IsEmpty => To <= From;

    public static Period Since(DateTimeOffset from) => new(from, DateTimeOffset.MaxValue);

    /// <param name="margin">Widens the period at both ends; a negative one narrows it.</param>
    public bool Contains(DateTimeOffset time, TimeSpan margin = default) => From - time <= margin && time - To <= margin;

    public bool Overlaps(Period other) => !Intersect(other).IsEmpty;

    public Period Intersect(Period other) => new(From > other.From ? From : other.From, To < other.To ? To : other.To);

    /// <summary>The parts that none of the others covers.</summary>
    public IEnumerable<Period> Except(IEnumerable<Period> others)
    {
        var from = From;
        foreach (var other in others.Where(Overlaps).OrderBy(other => other.From))
        {
            if (other.From > from)
                yield return new Period(from, other.From);
            from = other.To > from ? other.To : from;
        }
        if (from < To)
            yield return new Period(from, To);
    }
}
