using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Messages;

namespace Fabric.Encryption.Agent;

/// <summary>The nftables table with the chains of <see cref="PlaintextFilter"/> and <see cref="FirewallCounters"/>.</summary>
internal sealed class EncryptionTable(WireGuardSettings settings) : IDisposable
{
    public const string Name = "inet fabric-encryption";

    private OwnedTable? _table;
    private string? _rules;
    private bool _isDeleted;

    private OwnedTable Table => _table ??= new OwnedTable(Name);

    /// <summary>The tunnel endpoints whose packets must not bypass WireGuard, as of the last <see cref="Write"/>; null before that.</summary>
    public ImmutableHashSet<IpAddress>? GuardedVteps { get; private set; }

    /// <param name="guarded">The addresses whose tunnel packets must not bypass WireGuard.</param>
    /// <returns>False if the table was already up to date.</returns>
    public bool Write(WireGuardSetup setup, ImmutableHashSet<IpAddress> guarded)
    {
        _isDeleted = false;
        var rules = $$"""
            table {{Name}}
            delete table {{Name}}
            table {{Name}} {
            {{new PlaintextFilter(settings).Render(setup)}}
            {{FirewallCounters.Render(settings)}}
            }

            """;
        // Changing only the elements keeps the counters.
        var change = rules == _rules && GuardedVteps is { } before
            ? PlaintextFilter.RenderElements("delete", before.Except(guarded)) + PlaintextFilter.RenderElements("add", guarded.Except(before)) : null;
        var hasChanged = Table.Write(rules + PlaintextFilter.RenderElements("add", guarded), change);
        (_rules, GuardedVteps) = (rules, guarded);
        return hasChanged;
    }

    /// <returns>False if there was no table.</returns>
    public bool Delete()
    {
        if (_isDeleted)
            return false;
        var existed = Table.Delete();
        Dispose();
        (_table, _isDeleted, GuardedVteps) = (null, true, null);
        return existed;
    }

    /// <inheritdoc cref="OwnedTable.Read"/>
    public string Read() => Table.Read();

    public void Dispose() => _table?.Dispose();
}
