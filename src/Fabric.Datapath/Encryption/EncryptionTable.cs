using Fabric.Datapath.Drivers;

namespace Fabric.Datapath.Encryption;

/// <summary>The nftables table with the chains of <see cref="PlaintextFilter"/> and <see cref="FirewallCounters"/>.</summary>
internal sealed class EncryptionTable(WireGuardSettings settings) : IDisposable
{
    public const string Name = "inet fabric-encryption";

    private OwnedTable? _table;
    private bool _isDeleted;

    private OwnedTable Table => _table ??= new OwnedTable(Name);

    /// <returns>False if the table was like this already.</returns>
    public bool Write(WireGuardSetup setup)
    {
        _isDeleted = false;
        return Table.Write($$"""
            table {{Name}}
            delete table {{Name}}
            table {{Name}} {
            {{new PlaintextFilter(settings).Render(setup)}}
            {{FirewallCounters.Render(settings)}}
            }

            """);
    }

    /// <returns>False if there was no table.</returns>
    public bool Delete()
    {
        if (_isDeleted)
            return false;
        var existed = Table.Delete();
        Dispose();
        (_table, _isDeleted) = (null, true);
        return existed;
    }

    /// <inheritdoc cref="OwnedTable.Read"/>
    public string Read() => Table.Read();

    public void Dispose() => _table?.Dispose();
}
