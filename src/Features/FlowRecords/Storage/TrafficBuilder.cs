using System.Globalization;
using Fabric.Actors;
using static Fabric.FlowRecords.TrafficFile;

namespace Fabric.FlowRecords;

/// <summary>Writes the rows of a <see cref="TrafficChangeReader"/> into a new file of flow records, for reading.</summary>
/// <remarks>Every method throws <see cref="JournalException"/> if SQLite fails.</remarks>
public sealed class TrafficBuilder : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly SqliteStatement _flow, _pod;
    private readonly Dictionary<string, (TrafficTable Table, SqliteStatement Insert)> _tables;

    public TrafficBuilder(string path)
    {
        _connection = Open(path, isWriter: true);
        _connection.Execute("PRAGMA synchronous = OFF");
        _connection.Execute("PRAGMA journal_mode = OFF");
        _flow = _connection.Prepare("INSERT OR IGNORE INTO flow VALUES(?1, 0, ?2)");
        _pod = _connection.Prepare("INSERT OR REPLACE INTO pod VALUES(?1, ?2, ?3, ?4)");
        _tables = TrafficTable.OfFlows.Append(TrafficTable.MinuteCounts).ToDictionary(table => table.Name, table =>
            (table, _connection.Prepare($"INSERT OR REPLACE INTO {table.Name} VALUES({string.Join(", ", Enumerable.Repeat('?', table.Columns))})")));
        _connection.Execute("BEGIN");
    }

    /// <summary>Replaces an earlier row with this key. A table that only a later version knows is ignored.</summary>
    /// <exception cref="FormatException">The key is invalid.</exception>
    /// <exception cref="EndOfStreamException">The value is too short.</exception>
    public void Add(string key, BinaryReader value)
    {
        switch (key.Split('/', 2))
        {
            case ["flow", var id]:
                _flow.Bind(1, long.Parse(id, CultureInfo.InvariantCulture)).Bind(2, value.ReadString()).Run();
                break;
            case ["pod", var name]:
                _pod.Bind(1, name).Bind(2, value.Read7BitEncodedInt64()).Bind(3, value.Read7BitEncodedInt64()).Bind(4, value.ReadString()).Run();
                break;
            case [var name, var rest] when _tables.TryGetValue(name, out var target):
                var keys = rest.Split('/');
                for (var column = 0; column < target.Table.Columns; column++)
                    target.Insert.Bind(
                        column + 1, column < keys.Length ? long.Parse(keys[column], CultureInfo.InvariantCulture) : value.Read7BitEncodedInt64());
                target.Insert.Run();
                break;
        }
    }

    /// <summary>Computes the hours' sums, and completes the file.</summary>
    public void Finish(DateTimeOffset recordedUntil)
    {
        var minutesFrom = _connection.Query($"SELECT max(start) + {Hour} FROM total WHERE width = {Hour}");
        string[] statements =
        [
            $"""
            INSERT OR IGNORE INTO total SELECT {Hour}, start - start % {Hour}, flow, min(first), max(last), max(event), sum(connections), max(open),
              sum(packets), sum(bytes), sum(reply_packets), sum(reply_bytes) FROM total WHERE width = {Minute} GROUP BY 2, 3
            """,
            $"""
            INSERT OR IGNORE INTO outcome SELECT {Hour}, start - start % {Hour}, flow, kind, min(first), max(last), sum(count)
              FROM outcome WHERE width = {Minute} GROUP BY 2, 3, 4
            """,
            TcpTable.SumHours,
            .. TrafficTable.OfFlows.Select(table => $"DELETE FROM {table.Name} WHERE width = {Minute} AND start < {minutesFrom}"),
            $"UPDATE flow SET hour = {Floor(recordedUntil.ToUnixTimeSeconds(), Hour)}",
            $"UPDATE meta SET recorded_until = {recordedUntil.ToUnixTimeMilliseconds()}, minutes_from = {minutesFrom}",
            "COMMIT",
        ];
        Array.ForEach(statements, _connection.Execute);
    }

    public void Dispose() => _connection.Dispose();
}
