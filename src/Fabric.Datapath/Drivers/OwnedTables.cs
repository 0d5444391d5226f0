using Fabric.Linux.Nftables;

namespace Fabric.Datapath.Drivers;

/// <summary>The nft tables that features manage in addition to the agent's main table.</summary>
public sealed class OwnedTables : IDisposable
{
    private readonly Dictionary<string, OwnedTable> _tables = new(StringComparer.Ordinal);

    /// <param name="table">The table's family and name, such as <c>inet fabric</c>.</param>
    /// <param name="text">The nft commands that replace the whole table.</param>
    /// <returns>False if the table was already up to date.</returns>
    /// <exception cref="NftablesException">nft refuses the text; the table stays as it was.</exception>
    public bool Write(string table, string text) => GetOrAdd(table).Write(text);

    /// <returns>False if there was no such table.</returns>
    public bool Delete(string table) => GetOrAdd(table).Delete();

    public void Dispose()
    {
        foreach (var table in _tables.Values)
            table.Dispose();
    }

    private OwnedTable GetOrAdd(string table) => _tables.TryGetValue(table, out var existing) ? existing : _tables[table] = new OwnedTable(table);
}
