using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>A corruption found in a journal file.</summary>
/// <param name="Table">A table in docs/journal-format.md, or <c>file</c> for what SQLite itself finds wrong.</param>
/// <param name="Row">The row's number in its table; null where no single row is meant.</param>
/// <param name="Ordering">The journal position of the damaged event, or of the first of several.</param>
/// <param name="StateBefore">The journal position of the last intact state snapshot before the damage; null if there is none.</param>
public sealed record JournalFinding(
    string Table, long? Row, long? Ordering, PersistenceId? Stream, long? SequenceNr,
    [property: JsonPropertyName("what")] string Description, long? StateBefore = null);
