using System.Collections.Immutable;

namespace Fabric.Ovs.Ovsdb;

/// <summary>One operation of a transaction (RFC 7047, section 5.2). Compare operations by their text.</summary>
public abstract record OvsdbOperation
{
    private OvsdbOperation()
    {
    }

    /// <summary>The JSON of RFC 7047 section 5.2.</summary>
    public sealed override string ToString() => OvsdbJson.ToText(writer => OvsdbJson.WriteOperation(writer, this));

    /// <summary>
    /// Inserts a row; other operations of the transaction may refer to it by <paramref name="UuidName"/>. Omitted
    /// columns get their defaults. A row of a non-root table is silently garbage-collected at commit unless something refers to
    /// it.
    /// </summary>
    public sealed record Insert(string Table, OvsdbRow Row, string? UuidName = null) : OvsdbOperation;

    /// <summary>Reads rows as the operations before it left them; null columns mean all of them.</summary>
    public sealed record Select(
        string Table, ImmutableArray<OvsdbCondition> Where, ImmutableArray<string>? Columns = null) : OvsdbOperation;

    /// <summary>Replaces columns of the rows that match. If none matches, it succeeds with count 0.</summary>
    public sealed record Update(
        string Table, ImmutableArray<OvsdbCondition> Where, OvsdbRow Row) : OvsdbOperation;

    /// <summary>Changes columns in place in the rows that match. If none matches, it succeeds with count 0.</summary>
    public sealed record Mutate(
        string Table,
        ImmutableArray<OvsdbCondition> Where,
        ImmutableArray<OvsdbMutation> Mutations) : OvsdbOperation;

    /// <summary>Deletes the rows that match.</summary>
    public sealed record Delete(string Table, ImmutableArray<OvsdbCondition> Where) : OvsdbOperation;

    /// <summary>
    /// Delays the transaction until the matching rows are exactly <paramref name="Rows"/> in the given columns or, without
    /// <paramref name="UntilEqual"/>, are not. Fails with <see cref="OvsdbErrorCode.TimedOut"/> after <paramref name="Timeout"/>; zero makes it an
    /// assertion. Without a timeout it waits until the client's request timeout ends it.
    /// </summary>
    public sealed record Wait(
        string Table,
        ImmutableArray<OvsdbCondition> Where,
        ImmutableArray<string> Columns,
        bool UntilEqual,
        ImmutableArray<OvsdbRow> Rows,
        TimeSpan? Timeout = null) : OvsdbOperation;

    /// <summary>Makes the commit reach the disk before the reply does, when <paramref name="Durable"/>.</summary>
    public sealed record Commit(bool Durable) : OvsdbOperation;

    /// <summary>Fails the transaction with <see cref="OvsdbErrorCode.Aborted"/>.</summary>
    public sealed record Abort : OvsdbOperation;

    /// <summary>Text that the server writes into its log beside the transaction.</summary>
    public sealed record Comment(string Text) : OvsdbOperation;

    /// <summary>Fails with <see cref="OvsdbErrorCode.NotOwner"/> unless this client holds the lock.</summary>
    public sealed record Assert(string Lock) : OvsdbOperation;
}

/// <summary>
/// One clause of a where (RFC 7047, section 5.1, <c>&lt;condition&gt;</c>); clauses are joined by "and".
/// </summary>
public sealed record OvsdbCondition(string Column, OvsdbFunction Function, OvsdbValue Value)
{
    /// <summary>The column equals the value.</summary>
    public static OvsdbCondition Equal(string column, OvsdbValue value) => new(column, OvsdbFunction.Equal, value);

    /// <summary>The row is this one.</summary>
    public static OvsdbCondition Row(Guid uuid) => Equal("_uuid", uuid);
}

/// <summary>
/// How a condition compares a column with its value (RFC 7047, section 5.1, <c>&lt;function&gt;</c>).
/// </summary>
public enum OvsdbFunction
{
    /// <summary><c>==</c></summary>
    Equal,

    /// <summary><c>!=</c></summary>
    NotEqual,

    /// <summary><c>includes</c>: the column holds every element or pair of the value.</summary>
    Includes,

    /// <summary><c>excludes</c>: the column holds no element or pair of the value.</summary>
    Excludes,

    /// <summary><c>&lt;</c>, for integer and real columns.</summary>
    Less,

    /// <summary><c>&lt;=</c>, for integer and real columns.</summary>
    LessOrEqual,

    /// <summary><c>&gt;</c>, for integer and real columns.</summary>
    Greater,

    /// <summary><c>&gt;=</c>, for integer and real columns.</summary>
    GreaterOrEqual,
}

/// <summary>One change of a column in place (RFC 7047, section 5.1, <c>&lt;mutation&gt;</c>).</summary>
public sealed record OvsdbMutation(string Column, OvsdbMutator Mutator, OvsdbValue Value)
{
    /// <summary>
    /// Sets the pairs in a map column and leaves its other pairs: delete the keys, then insert the pairs, because an
    /// insert alone keeps the old value of a key that is there.
    /// </summary>
    public static IEnumerable<OvsdbMutation> SetPairs(string column, OvsdbValue pairs) =>
    [
        new(column, OvsdbMutator.Delete, OvsdbValue.Set(pairs.Keys)),
        new(column, OvsdbMutator.Insert, pairs),
    ];
}

/// <summary>What a mutation does (RFC 7047, section 5.1, <c>&lt;mutator&gt;</c>).</summary>
public enum OvsdbMutator
{
    /// <summary><c>+=</c></summary>
    Add,

    /// <summary><c>-=</c></summary>
    Subtract,

    /// <summary><c>*=</c></summary>
    Multiply,

    /// <summary><c>/=</c></summary>
    Divide,

    /// <summary><c>%=</c>, for integers.</summary>
    Modulo,

    /// <summary><c>insert</c> into a set or map. A key that a map already has keeps its old value.</summary>
    Insert,

    /// <summary><c>delete</c> from a set or map. A set deletes keys of a map; a map deletes equal pairs.</summary>
    Delete,
}
