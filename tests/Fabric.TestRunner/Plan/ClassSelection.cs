using System.IO.Enumeration;

namespace Fabric.TestRunner;

/// <summary>Test classes of a project, by patterns for their <see cref="TestClass.Key"/> in which <c>*</c> stands for any text.</summary>
/// <param name="Included">Null: every class that is not excluded, including those that <see cref="Checkout"/> does not find.</param>
internal sealed record ClassSelection(IReadOnlyList<string>? Included, IReadOnlyList<string> Excluded)
{
    public static ClassSelection All { get; } = new(null, []);

    public static ClassSelection Of(params IReadOnlyList<string> patterns) => new(patterns, []);

    public static bool Matches(string pattern, TestClass candidate) => FileSystemName.MatchesSimpleExpression(pattern, candidate.Key, ignoreCase: false);

    public bool Contains(TestClass candidate) =>
        (Included?.Any(pattern => Matches(pattern, candidate)) ?? true) && !Excluded.Any(pattern => Matches(pattern, candidate));

    /// <summary>The condition for <c>dotnet test --filter</c>; null if it would exclude nothing.</summary>
    /// <param name="classes">All of the project.</param>
    public string? FilterFor(IEnumerable<TestClass> classes)
    {
        var filter = Included is null
            ? string.Join('&', classes.Where(candidate => !Contains(candidate)).Select(other => $"FullyQualifiedName!~{other.FullName}."))
            : $"({string.Join('|', classes.Where(Contains).Select(selected => $"FullyQualifiedName~{selected.FullName}."))})";
        return filter.Length == 0 ? null : filter;
    }
}
