namespace Fabric.Cluster;

/// <summary>Parses the query of a cluster store's URI.</summary>
internal static class StoreQueryString
{
    /// <returns>What is wrong with the query, or null if <paramref name="values"/> has received all its parameters.</returns>
    public static string? Parse(string query, string[] keys, Dictionary<string, string> values)
    {
        foreach (var pair in query.Split('&').Select(p => p.Split('=', 2)))
        {
            if (!keys.Contains(pair[0]))
                return $"'{pair[0]}' is not one of {string.Join(", ", keys)}";
            if (pair is not [var key, { Length: > 0 } value])
                return $"{pair[0]} has no value";
            if (!values.TryAdd(key, Uri.UnescapeDataString(value)))
                return $"{key} is specified twice";
        }
        return null;
    }
}
