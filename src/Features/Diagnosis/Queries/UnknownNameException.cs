namespace Fabric.Diagnosis;

/// <summary>Thrown when no pod, workload or Service had a name in the time range.</summary>
internal sealed class UnknownNameException(string message) : Exception(message)
{
    private const int MaxSuggestions = 5;

    /// <summary>Whether the name is in a namespace that the user can't see, so that it may exist.</summary>
    public bool IsHidden { get; init; }

    /// <summary>The known names that differ by a typo, a missing suffix or the namespace, closest first.</summary>
    /// <param name="knownNames">As they can be typed, each ending with <c>/NAME</c>.</param>
    public static string[] FindSimilarNames(string name, IEnumerable<string> knownNames) =>
    [
        .. (from candidate in knownNames.Distinct()
            let other = candidate[(candidate.LastIndexOf('/') + 1)..]
            let distance = EditDistance(name, other)
            where distance <= Math.Clamp(name.Length / 2, 1, 3) || other.Contains(name, StringComparison.Ordinal)
                || other.Order().SequenceEqual(name.Order())
            orderby distance, candidate
            select candidate).Take(MaxSuggestions),
    ];

    private static int EditDistance(string name, string other)
    {
        var row = Enumerable.Range(0, other.Length + 1).ToArray();
        foreach (var letter in name)
        {
            var diagonal = row[0]++;
            for (var column = 1; column < row.Length; column++)
                (diagonal, row[column]) = (row[column], Math.Min(diagonal + (letter == other[column - 1] ? 0 : 1), Math.Min(row[column], row[column - 1]) + 1));
        }
        return row[^1];
    }
}
