namespace Fabric.Diagnosis;

/// <summary>Thrown when no pod, workload or Service had a name in the time range.</summary>
internal sealed class UnknownNameException(string message) : Exception(message)
{
    private const int MaxSuggestions = 5;

    /// <summary>Whether the name is in a namespace that the user can't see, so that it may exist.</summary>
    public bool IsHidden { get; init; }

    /// <summary>The known names that differ by a typo, a missing suffix or the namespace, closest first.</summary>
    /// <param name="known">As they can be typed, each ending with <c>/NAME</c>.</param>
    public static string[] Similar(string name, IEnumerable<string> known) =>
    [
        .. (from candidate in known.Distinct()
            let other = candidate[(candidate.LastIndexOf('/') + 1)..]
            let distance = EditDistance(name, other)
            where distance <= Math.Clamp(name.Length / 2, 1, 3) || other.Contains(name, StringComparison.Ordinal)
                || other.Order().SequenceEqual(name.Order())
            orderby distance, candidate
            select candidate).Take(MaxSuggestions),
    ];

    private static int EditDistance(string one, string other)
    {
        var row = Enumerable.Range(0, other.Length + 1).ToArray();
        foreach (var letter in one)
        {
            var diagonal = row[0]++;
            for (var at = 1; at < row.Length; at++)
                (diagonal, row[at]) = (row[at], Math.Min(diagonal + (letter == other[at - 1] ? 0 : 1), Math.Min(row[at], row[at - 1]) + 1));
        }
        return row[^1];
    }
}
