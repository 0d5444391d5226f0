using Tomlyn.Model;

namespace Fabric.Node.Install;

/// <summary>Reads a container runtime's TOML settings. A value may be missing or of the wrong type, in which case the runtime uses its default.</summary>
internal static class TomlValues
{
    public static TomlTable? GetTable(this TomlTable parent, params ReadOnlySpan<string> path)
    {
        TomlTable? table = parent;
        foreach (var key in path)
            table = table?.GetValue(key) as TomlTable;
        return table;
    }

    /// <summary>The non-empty strings of a value that is either an array or a single string.</summary>
    public static string[] GetStrings(this TomlTable? parent, string key)
    {
        var value = parent?.GetValue(key);
        return [.. (value as IEnumerable<object?> ?? [value]).OfType<string>().Where(t => t.Length > 0)];
    }

    public static object? GetValue(this TomlTable parent, string key) => parent.TryGetValue(key, out var value) ? value : null;
}
