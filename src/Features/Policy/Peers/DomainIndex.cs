namespace Fabric.Policy;

/// <summary>Finds the items whose <see cref="DomainPattern"/> matches a name, without trying the patterns of other domains.</summary>
public sealed class DomainIndex<T>(IEnumerable<T> items, Func<T, string> patternOf)
{
    private readonly ILookup<string, T> _bySuffix = items.ToLookup(item => DomainPattern.SuffixOf(patternOf(item)), StringComparer.Ordinal);

    /// <summary>The items of the longest domain come first.</summary>
    public IEnumerable<T> Find(string name) =>
        SuffixesOf(name).SelectMany(suffix => _bySuffix[suffix]).Where(item => DomainPattern.Matches(patternOf(item), name));

    private static IEnumerable<string> SuffixesOf(string name)
    {
        yield return name;
        for (var dot = name.IndexOf('.', StringComparison.Ordinal); dot > 0; dot = name.IndexOf('.', dot + 1))
            yield return name[(dot + 1)..];
    }
}
