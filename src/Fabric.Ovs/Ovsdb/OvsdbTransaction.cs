using System.Collections.Immutable;
using System.Globalization;

namespace Fabric.Ovs.Ovsdb;

/// <summary>An atomic, ordered list of operations (RFC 7047, section 4.1.3). Immutable: the methods return a new transaction.</summary>
public sealed record OvsdbTransaction(ImmutableArray<OvsdbOperation> Operations)
{
    /// <summary>A transaction that does nothing yet.</summary>
    public static readonly OvsdbTransaction Empty = new([]);

    /// <summary>Appends operations.</summary>
    public OvsdbTransaction With(params ReadOnlySpan<OvsdbOperation> operations) =>
        new(Operations.AddRange(operations));

    /// <summary>Appends another transaction's operations.</summary>
    public OvsdbTransaction With(OvsdbTransaction next) => new(Operations.AddRange(next.Operations));

    /// <summary>
    /// Appends an insert. Later operations refer to the new row by <paramref name="row"/>, whose name is derived from its position, and so is unique
    /// only within this transaction.
    /// </summary>
    public OvsdbTransaction Insert(string table, OvsdbRow columns, out OvsdbAtom row)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"row{Operations.Length}");
        row = OvsdbAtom.NamedUuid(name);
        return With(new OvsdbOperation.Insert(table, columns, name));
    }

    /// <summary>
    /// Appends an assertion that the table has a row with this name. Without it, mutating a missing row succeeds with count 0, and the new rows that it
    /// should reference are garbage-collected.
    /// </summary>
    public OvsdbTransaction AssertNamed(string table, string name) =>
        With(new OvsdbOperation.Wait(
            table,
            [OvsdbCondition.Equal("name", name)],
            ["name"],
            UntilEqual: true,
            [OvsdbRow.Empty.With("name", name)],
            TimeSpan.Zero));

    /// <summary>Appends an assertion that the table has no row with this name.</summary>
    public OvsdbTransaction AssertNotNamed(string table, string name) =>
        With(new OvsdbOperation.Wait(
            table, [OvsdbCondition.Equal("name", name)], ["name"], UntilEqual: true, [], TimeSpan.Zero));

    /// <inheritdoc/>
    public bool Equals(OvsdbTransaction? other) =>
        other is not null
        && Operations.Select(operation => operation.ToString())
            .SequenceEqual(other.Operations.Select(operation => operation.ToString()));

    /// <inheritdoc/>
    public override int GetHashCode() => Operations.Length;

    /// <summary>The operations as the JSON they are sent in, one per line.</summary>
    public override string ToString() => string.Join('\n', Operations);
}

/// <summary>The result of one operation of a committed transaction (RFC 7047, section 5.2).</summary>
/// <param name="Uuid">The uuid of the row, for an insert.</param>
/// <param name="Count">The number of rows that matched, for an update, a mutate or a delete.</param>
/// <param name="Rows">The rows, for a select; else empty.</param>
public sealed record OvsdbResult(Guid? Uuid, long? Count, ImmutableArray<OvsdbRow> Rows);
