using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json;

namespace Fabric.Actors;

/// <summary>Translates a search into SQL, so that SQLite does the filtering. Scanning a million events takes about 0.2 s.</summary>
internal sealed class SearchStatement(SqliteConnection connection, JournalRows rows, EventSearch search)
{
    // Names are ASCII, so all names with a prefix sort before the prefix followed by DEL.
    private const char MaxAsciiChar = '\x7f';

    private readonly List<(string? Text, long Number)> _values = [];

    public static SqliteStatement Prepare(SqliteConnection connection, JournalRows rows, string columns, EventSearch search)
    {
        var sql = new SearchStatement(connection, rows, search);
        var order = (IsOfOneStream(search.Criterion) ? "sequence_nr " : "ordering ") + (search.NewestFirst ? "DESC" : "ASC");
        var statement = connection.PrepareOnce($"SELECT {columns} FROM event WHERE {sql.Condition(search.Criterion)} "
            + $"AND ordering BETWEEN {sql.Parameter(search.From)} AND {sql.Parameter(search.Through)} ORDER BY {order} LIMIT {sql.Parameter(search.Limit)}");
        for (var i = 0; i < sql._values.Count; i++)
        {
            _ = sql._values[i] is { Text: { } text } ? statement.Bind(i + 1, text) : statement.Bind(i + 1, sql._values[i].Number);
        }
        return statement;
    }

    private string Condition(EventCriterion criterion) => criterion switch
    {
        EventCriterion.InStream c => StreamCondition(rows.Streams.Find(c.Stream.Value) ?? 0),
        // The unary plus keeps SQLite from using the index on pid (the stream's id), which would sort all events of the kind. In table order, a search
        // often ends early.
        EventCriterion.OfKind c => $"+pid IN ({SelectStreams(c.Kind + '/')})",
        EventCriterion.InStreamsWithPrefix c => $"pid IN ({SelectStreams(c.Prefix)})",
        EventCriterion.ManifestName c => ManifestCondition(c),
        EventCriterion.CausedBy c => $"correlation = {Parameter(c.Correlation.Value)}",
        EventCriterion.AboutObject c => $"ordering IN ({SelectByObject(c)})",
        EventCriterion.PayloadContains c => $"instr(payload, {Parameter(c.Text)}) > 0",
        EventCriterion.All { Criteria: var all } => all.IsEmpty ? "1" : Join(all, " AND "),
        // Use a single IN list. With OR, SQLite would compare each event with each name in turn.
        EventCriterion.Any { Criteria: var any } when any.Length > 1 && any.All(c => c is EventCriterion.ManifestName) =>
            ManifestCondition([.. any.Cast<EventCriterion.ManifestName>()]),
        EventCriterion.Any { Criteria: var any } => any.IsEmpty ? "0" : Join(any, " OR "),
        _ => throw new UnreachableException(criterion.ToString()),
    };

    private static bool IsOfOneStream(EventCriterion criterion) =>
        criterion is EventCriterion.InStream || criterion is EventCriterion.All { Criteria: var all } && all.Any(IsOfOneStream);

    // A stream's events are in the journal's order, so a range of orderings (journal positions) is a range of sequence numbers, which the index finds.
    private string StreamCondition(long pid)
    {
        var from = search.From > 1 ? $" AND sequence_nr >= {Parameter(FirstSequenceNrFrom(pid, search.From))}" : "";
        var through = search.Through < long.MaxValue ? $" AND sequence_nr < {Parameter(FirstSequenceNrFrom(pid, search.Through + 1))}" : "";
        return $"(pid = {Parameter(pid)}{from}{through})";
    }

    /// <summary>A sequence number that separates a stream's events before an ordering from those at or after it.</summary>
    private long FirstSequenceNrFrom(long pid, long ordering)
    {
        using var next = connection.PrepareOnce("SELECT ordering FROM event WHERE pid = ?1 AND sequence_nr >= ?2 ORDER BY sequence_nr LIMIT 1");
        var (low, high) = (1L, connection.Query($"SELECT max(sequence_nr) FROM event WHERE pid = {pid}") + 1);
        while (low < high)
        {
            var middle = low + (high - low) / 2;
            (low, high) = next.Bind(1, pid).Bind(2, middle).Scalar() < ordering ? (middle + 1, high) : (low, middle);
        }
        return low;
    }

    // The manifests' numbers are looked up first. If there are none, SQLite knows that no event can match, and reads none.
    private string ManifestCondition(params ReadOnlySpan<EventCriterion.ManifestName> names)
    {
        using var select = connection.PrepareOnce("SELECT id FROM manifest WHERE name >= ?1 AND name < ?2");
        var ids = new List<long>();
        foreach (var name in names)
        {
            select.Bind(1, $"{name.Name}/").Bind(2, $"{name.Name}/{MaxAsciiChar}");
            while (select.Step())
                ids.Add(select.Int64(0));
            select.Reset();
        }
        return ids.Count > 0 ? $"manifest IN ({string.Join(',', ids)})" : "0";
    }

    private string Join(ImmutableArray<EventCriterion> criteria, string separator) => $"({string.Join(separator, criteria.Select(Condition))})";

    private string SelectStreams(string prefix) =>
        $"SELECT id FROM persistence_id WHERE name >= {Parameter(prefix)} AND name < {Parameter(prefix + MaxAsciiChar)}";

    private string SelectByObject(EventCriterion.AboutObject c)
    {
        // The column is a JSON array, and its beginning is the same for every uid and version.
        var start = JsonSerializer.Serialize([c.Kind, c.Namespace, c.Name], JournalJson.Default.StringArray)[..^1];
        return $"SELECT ordering FROM event WHERE object >= {Parameter(start + ',')} AND object < {Parameter(start + '-')}";
    }

    private string Parameter(string text) => AddParameter((text, 0));

    private string Parameter(long number) => AddParameter((null, number));

    private string AddParameter((string?, long) value)
    {
        _values.Add(value);
        return $"?{_values.Count}";
    }
}
