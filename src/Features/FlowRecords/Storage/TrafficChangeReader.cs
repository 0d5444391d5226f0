using System.Numerics;
using Fabric.Actors;
using static Fabric.FlowRecords.TrafficFile;

namespace Fabric.FlowRecords;

/// <summary>Reads the rows of a node's flow records for consecutive time ranges, and omits those that have not changed since the previous one.</summary>
/// <remarks>A row has its minute's sums so far, so a later version replaces an earlier one. <see cref="TrafficBuilder"/> makes a file of them.</remarks>
public sealed class TrafficChangeReader(string path)
{
    private const int FlowColumn = 2;

    private readonly HashSet<long> _flows = [];
    private HashSet<ulong> _previous = [], _current = [];

    /// <summary>How long after its time a record may be stored.</summary>
    public static TimeSpan MaxDelay { get; } = TimeSpan.FromSeconds(AttemptReader.MaxDelaySeconds);

    /// <summary>The time before which retention has deleted records; null if it has deleted none.</summary>
    /// <exception cref="JournalException">The file is missing, damaged, or has a newer format.</exception>
    public static DateTimeOffset? ReadRetentionCutoff(string path)
    {
        using var connection = Open(path, isWriter: false);
        var seconds = connection.Query($"SELECT min(minutes_from, ifnull((SELECT min(start) FROM total WHERE width = {Hour}), minutes_from)) FROM meta");
        return seconds == 0 ? null : DateTimeOffset.FromUnixTimeSeconds(seconds);
    }

    /// <param name="isSelfContained">Whether the rows must be usable without those of earlier calls.</param>
    /// <param name="add">Takes a row's key, which begins with its table, and writes its value.</param>
    /// <exception cref="JournalException">The file is missing, damaged, or has a newer format.</exception>
    public void Read(DateTimeOffset from, DateTimeOffset to, bool isSelfContained, Action<string, Action<BinaryWriter>> add)
    {
        using var connection = Open(path, isWriter: false);
        connection.Execute("BEGIN");
        (_previous, _current) = (_current, _previous);
        _current.Clear();
        if (isSelfContained)
        {
            _flows.Clear();
            _previous.Clear();
        }
        var (first, last) = (Floor((from - MaxDelay).ToUnixTimeSeconds(), Minute), to.AddMilliseconds(-1).ToUnixTimeSeconds());
        var (minutes, hour) = ($"start BETWEEN {first} AND {last}", Floor(from.ToUnixTimeSeconds(), Hour));
        foreach (var table in TrafficTable.OfFlows.Where(table => Has(connection, table)))
        {
            ReadNumericRows(connection, table, $"width = {Minute} AND {minutes}", add);
            // Hourly sums can be recomputed from the minutes, unless the size limit has deleted those.
            if (hour < connection.Query("SELECT minutes_from FROM meta"))
                ReadNumericRows(connection, table, $"width = {Hour} AND start = {hour}", add);
        }
        ReadNumericRows(connection, TrafficTable.MinuteCounts, minutes, add);
        if (HasPods(connection))
            ReadPods(connection, first, last, add);
    }

    private static ulong Mix(ulong hash, long value) => BitOperations.RotateLeft((hash ^ (ulong)value) * 0x9e37_79b9_7f4a_7c15, 29);

    private bool IsNew(ulong hash) => _current.Add(hash) && !_previous.Contains(hash);

    private void ReadNumericRows(SqliteConnection connection, TrafficTable table, string condition, Action<string, Action<BinaryWriter>> add)
    {
        using SqliteStatement select = connection.PrepareOnce($"SELECT * FROM {table.Name} WHERE {condition}"),
            flow = connection.PrepareOnce("SELECT json FROM flow WHERE id = ?1");
        var values = new long[table.Columns];
        while (select.Step())
        {
            var hash = (ulong)table.Columns;
            for (var column = 0; column < values.Length; column++)
                hash = Mix(hash, values[column] = select.Int64(column));
            if (!IsNew(hash))
                continue;
            add($"{table.Name}/{string.Join('/', values.Take(table.KeyColumns))}", row => Array.ForEach(values[table.KeyColumns..], row.Write7BitEncodedInt64));
            if (table != TrafficTable.MinuteCounts && _flows.Add(values[FlowColumn]) && flow.Bind(1, values[FlowColumn]).Step())
                add($"flow/{values[FlowColumn]}", row => row.Write(flow.Text(0)));
            flow.Reset();
        }
    }

    private void ReadPods(SqliteConnection connection, long firstSecond, long lastSecond, Action<string, Action<BinaryWriter>> add)
    {
        using var select = connection.PrepareOnce("SELECT name, first, last, json FROM pod WHERE last / 1000 >= ?1 AND first / 1000 <= ?2");
        for (select.Bind(1, firstSecond).Bind(2, lastSecond); select.Step();)
        {
            if (!IsNew(Mix(select.Text(0).Aggregate(0UL, (hash, letter) => Mix(hash, letter)), select.Int64(2))))
                continue;
            add($"pod/{select.Text(0)}", row =>
            {
                row.Write7BitEncodedInt64(select.Int64(1));
                row.Write7BitEncodedInt64(select.Int64(2));
                row.Write(select.Text(3));
            });
        }
    }
}
