using System.Buffers.Binary;
using System.Security.Cryptography;
using Fabric.Actors;

namespace Fabric.FlowRecords;

/// <summary>The SQLite file with a node's flow records. docs/journal-format.md describes it.</summary>
public static class TrafficFile
{
    public const string Name = "traffic.db";

    /// <summary>The bucket widths of the sums, in seconds.</summary>
    internal const long Minute = 60, Hour = 3600;

    /// <summary>SQLite's <c>application_id</c> for this file: "FABT" in ASCII.</summary>
    private const int ApplicationId = 0x4641_4254;

    private const int Format = 1;

    private static readonly string[] s_tables =
    [
        "CREATE TABLE flow(id INTEGER PRIMARY KEY, hour INTEGER NOT NULL, json TEXT NOT NULL)",
        """
        CREATE TABLE total(width INTEGER, start INTEGER, flow INTEGER, first INTEGER, last INTEGER, event INTEGER, connections INTEGER, open INTEGER,
          packets INTEGER, bytes INTEGER, reply_packets INTEGER, reply_bytes INTEGER, PRIMARY KEY(width, start, flow)) WITHOUT ROWID
        """,
        "CREATE TABLE note(start INTEGER, kind INTEGER, first INTEGER, last INTEGER, count INTEGER, PRIMARY KEY(start, kind)) WITHOUT ROWID",
        "CREATE TABLE meta(recorded_until INTEGER NOT NULL, minutes_from INTEGER NOT NULL)",
        "INSERT INTO meta VALUES(0, 0)",
        $"PRAGMA application_id = {ApplicationId}",
        $"PRAGMA user_version = {Format}",
    ];

    public static string PathForJournal(string journal) => Path.Combine(Path.GetDirectoryName(Path.GetFullPath(journal))!, Name);

    public static void Delete(string path)
    {
        foreach (var suffix in (string[])["", "-wal", "-shm"])
            File.Delete(path + suffix);
    }

    /// <exception cref="JournalException">The file can't be opened, is damaged, or has a newer format.</exception>
    internal static SqliteConnection Open(string path, bool isWriter)
    {
        var flags = isWriter ? SqliteNative.OpenReadWrite | SqliteNative.OpenCreate : SqliteNative.OpenReadOnly;
        var connection = SqliteConnection.Open(path, path, flags, TimeSpan.FromSeconds(2));
        try
        {
            if (isWriter)
                Prepare(connection);
            if (connection.Query("PRAGMA application_id") != ApplicationId)
                throw new JournalException($"open {path}", "it holds no flow records", isTransient: false) { IsDamage = true };
            if (connection.Query("PRAGMA user_version") is > Format and var format)
                throw new JournalException($"open {path}", $"it has format {format}: delete it, or use a newer version of Fabric", isTransient: false);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    internal static long Floor(long seconds, long width) => seconds - seconds % width;

    /// <summary>A flow's id: a hash of its JSON, odd unless it is allowed. The lowest bit lets a query put denied flows first without decoding them.</summary>
    internal static long IdOf(ReadOnlySpan<byte> json, bool isAllowed) =>
        BinaryPrimitives.ReadInt64LittleEndian(SHA256.HashData(json)) << 1 | (isAllowed ? 0L : 1);

    internal static bool HasPods(SqliteConnection connection) => connection.Query("SELECT count(*) FROM sqlite_schema WHERE name = 'pod'") > 0;

    internal static bool Has(SqliteConnection connection, TrafficTable table) =>
        connection.Query($"SELECT count(*) FROM sqlite_schema WHERE name = '{table.Name}'") > 0;

    internal static void InWriteTransaction(this SqliteConnection connection, Action work)
    {
        connection.Execute("BEGIN IMMEDIATE");
        try
        {
            work();
            connection.Execute("COMMIT");
        }
        catch
        {
            connection.Rollback();
            throw;
        }
    }

    private static void Prepare(SqliteConnection connection)
    {
        if (connection.Query("SELECT count(*) FROM sqlite_schema") == 0)
        {
            connection.Execute("PRAGMA auto_vacuum = INCREMENTAL");
            connection.Execute("PRAGMA journal_mode = WAL");
            connection.Execute("BEGIN");
            foreach (var statement in s_tables)
                connection.Execute(statement);
            connection.Execute("COMMIT");
        }
        // Earlier versions lack these tables and ignore them, so the format is the same.
        connection.Execute("""
            CREATE TABLE IF NOT EXISTS outcome(width INTEGER, start INTEGER, flow INTEGER, kind INTEGER, first INTEGER, last INTEGER, count INTEGER,
                PRIMARY KEY(width, start, flow, kind)) WITHOUT ROWID
            """);
        connection.Execute("CREATE TABLE IF NOT EXISTS pod(name TEXT PRIMARY KEY, first INTEGER, last INTEGER, json TEXT NOT NULL) WITHOUT ROWID");
        connection.Execute(TcpTable.Create);
        connection.Execute("CREATE TABLE IF NOT EXISTS clock(id INTEGER PRIMARY KEY, trusted INTEGER NOT NULL)");
        connection.Execute("PRAGMA synchronous = NORMAL");
        connection.Execute("PRAGMA journal_size_limit = 4194304");
    }
}
