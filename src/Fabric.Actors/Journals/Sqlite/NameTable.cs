namespace Fabric.Actors;

/// <summary>Interns names as integer ids in a table, with an in-memory cache.</summary>
/// <param name="prefix">The prefix of each name in the file, which separates the journals that share the file.</param>
internal sealed class NameTable(SqliteConnection connection, string table, string prefix = "")
{
    /// <summary>
    /// The cache's limit: more streams than a node writes to at a time. Each attachment has a stream, and those of former pods would otherwise add
    /// up.
    /// </summary>
    public const int MaxCached = 8192;

    private readonly SqliteStatement _byName = connection.Prepare($"SELECT id FROM {table} WHERE name = ?1");
    private readonly SqliteStatement _byId = connection.Prepare($"SELECT name FROM {table} WHERE id = ?1");
    private readonly Dictionary<string, long> _ids = new(StringComparer.Ordinal);
    private readonly Dictionary<long, string> _names = [];
    private SqliteStatement? _insert;

    /// <summary>The name's number, or null if it has never been written.</summary>
    public long? Find(string name)
    {
        if (_ids.TryGetValue(name, out var id))
            return id;
        if (_byName.Bind(1, prefix + name).Scalar() is not { } stored)
            return null;
        Cache(name, stored);
        return stored;
    }

    /// <summary>The name's number; a new name is stored in the transaction that is open.</summary>
    public long Intern(string name)
    {
        if (Find(name) is { } existingId)
            return existingId;
        _insert ??= connection.Prepare($"INSERT INTO {table}(name) VALUES(?1) RETURNING id");
        var id = _insert.Bind(1, prefix + name).Scalar()
            ?? throw new JournalException(connection.Path, $"table {table} returned no id for '{name}'", isTransient: false);
        Cache(name, id);
        return id;
    }

    /// <returns>Null for a number that the table does not hold, or whose name has another prefix: the file is damaged.</returns>
    public string? NameOf(long id)
    {
        if (_names.TryGetValue(id, out var name))
            return name;
        _byId.Bind(1, id);
        name = _byId.Step() && _byId.Text(0) is var stored && stored.StartsWith(prefix, StringComparison.Ordinal)
            ? stored[prefix.Length..]
            : null;
        _byId.Reset();
        if (name is not null)
            Cache(name, id);
        return name;
    }

    /// <summary>Must be called after a rollback: names that were new in the transaction no longer have a number.</summary>
    public void ClearCache()
    {
        _ids.Clear();
        _names.Clear();
    }

    private void Cache(string name, long id)
    {
        if (_ids.Count >= MaxCached)
            ClearCache();
        _ids[name] = id;
        _names[id] = name;
    }
}
