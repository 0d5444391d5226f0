using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Lookups that use an index and do not read the whole journal.</summary>
internal sealed partial class JournalReader
{
    public void ReadTextOrderings(IReadOnlyCollection<long> ids, ImmutableDictionary<long, long>.Builder found)
    {
        using var select = _connection.PrepareOnce("SELECT last_ordering FROM text WHERE id = ?1");
        foreach (var id in ids)
        {
            if (select.Bind(1, id).Scalar() is { } ordering)
                found[id] = ordering;
        }
    }

    public long? FindFirstSnapshot(PersistenceId stream, long sequenceNr)
    {
        if (Rows.Streams.Find(stream.Value) is not { } pid)
            return null;
        using var select = _connection.PrepareOnce("SELECT min(sequence_nr) FROM snapshot WHERE pid = ?1 AND sequence_nr >= ?2");
        return select.Bind(1, pid).Bind(2, sequenceNr).Scalar();
    }

    public ImmutableArray<PersistenceId> Streams(string prefix)
    {
        // Names are ASCII, so all names with the prefix sort before the prefix followed by DEL.
        using var select = _connection.PrepareOnce("SELECT name FROM persistence_id WHERE name >= ?1 AND name < ?2 ORDER BY name");
        select.Bind(1, prefix).Bind(2, prefix + '\x7f');
        var found = ImmutableArray.CreateBuilder<PersistenceId>();
        while (select.Step())
        {
            if (PersistenceId.TryParse(select.Text(0), null, out var stream))
                found.Add(stream);
        }
        return found.ToImmutable();
    }

    public ImmutableArray<EventEnvelope> Find(EventSearch search)
    {
        using var select = SearchStatement.Prepare(_connection, Rows, JournalRows.EventColumns, search);
        var found = ImmutableArray.CreateBuilder<EventEnvelope>();
        while (select.Step())
            found.Add(Rows.ReadEvent(select));
        return found.ToImmutable();
    }

    public ImmutableArray<EventEnvelope>? ReadAtPositions(IReadOnlyCollection<long> orderings)
    {
        var found = ImmutableArray.CreateBuilder<EventEnvelope>(orderings.Count);
        foreach (var ordering in orderings)
        {
            if (!ByOrdering.Bind(1, ordering).Step() || ByOrdering.Int64(0) != ordering)
                return null;
            found.Add(Rows.ReadEvent(ByOrdering));
            ByOrdering.Reset();
        }
        // The web UI keeps hundreds of journals open, and seldom needs a stream's name twice.
        Rows.ClearStreamCache();
        return found.MoveToImmutable();
    }

    public long Count(EventSearch search)
    {
        using var select = SearchStatement.Prepare(_connection, Rows, "ordering", search);
        var count = 0L;
        while (select.Step())
            count++;
        return count;
    }
}
