using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>Opens a cluster store's file, and creates the tables if it is new. Several processes may do so concurrently.</summary>
/// <remarks>
/// Streams, heads, snapshots and names are kept as in a node journal (docs/journal-format.md); leases are added. The names
/// of streams and leases begin with the cluster's name and a slash.
/// </remarks>
internal static class SqliteClusterFile
{
    /// <summary>The format that this version writes, and the newest that it reads.</summary>
    public const int Version = 1;

    /// <summary>"FABC", which distinguishes a cluster store from a node journal.</summary>
    public const int ApplicationId = 0x4641_4243;

    private const int MaxOpenAttempts = 20;

    private static readonly string[] LeaseTables =
    [
        "CREATE TABLE lease(name TEXT PRIMARY KEY, version INTEGER NOT NULL, duration_ms INTEGER NOT NULL, value TEXT) WITHOUT ROWID",
        "INSERT INTO meta(key, value) VALUES('lease_version', 0)",
    ];

    /// <param name="deadline">How long a call waits for another process's transaction.</param>
    /// <exception cref="JournalException">The file can't be opened, or is not a cluster store.</exception>
    public static SqliteConnection Open(string path, TimeSpan deadline)
    {
        var connection = SqliteConnection.Open(
            path, path, SqliteNative.OpenReadWrite | SqliteNative.OpenCreate, deadline);
        try
        {
            EnableWal(connection);
            connection.Execute("PRAGMA synchronous = FULL");
            StreamTables.CreateIfNew(connection, ApplicationId, Version, LeaseTables);
            CheckFormat(connection);
            return connection;
        }
        catch (JournalException)
        {
            connection.Dispose();
            throw;
        }
    }

    // SQLite does not wait for another connection that is switching the same new file to WAL; it says busy at once.
    private static void EnableWal(SqliteConnection connection)
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                connection.Execute("PRAGMA journal_mode = WAL");
                return;
            }
            catch (JournalException e) when (e.IsTransient && attempt < MaxOpenAttempts)
            {
                Thread.Yield();
            }
        }
    }

    private static void CheckFormat(SqliteConnection connection)
    {
        var application = connection.Query("PRAGMA application_id");
        if (application != ApplicationId)
            throw FormatError(connection.Path, $"the file is not a cluster store (SQLite application id {application})");
        var version = connection.Query("PRAGMA user_version");
        if (version is < 1 or > Version)
            throw FormatError(connection.Path, $"it is written in cluster store format {version}, and this version of Fabric reads up to "
                + $"format {Version}");
    }

    private static JournalException FormatError(string path, string reason) => new($"open {path}", reason, isTransient: false);
}
