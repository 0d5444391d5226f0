using System.Globalization;

namespace Fabric.Actors;

/// <summary>The SQLite tables for event streams, shared by node journals and the cluster store (docs/journal-format.md).</summary>
internal static class StreamTables
{
    private static readonly string[] Tables =
    [
        "CREATE TABLE meta(key TEXT PRIMARY KEY, value INTEGER NOT NULL) WITHOUT ROWID",
        "CREATE TABLE persistence_id(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE)",
        "CREATE TABLE manifest(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE)",
        "CREATE TABLE writer(id INTEGER PRIMARY KEY, name TEXT NOT NULL UNIQUE)",
        """
        CREATE TABLE head(pid INTEGER PRIMARY KEY, last_sequence_nr INTEGER NOT NULL, writer INTEGER NOT NULL,
          incarnation INTEGER NOT NULL, counter INTEGER NOT NULL, crc32c INTEGER NOT NULL)
        """,
        """
        CREATE TABLE event(ordering INTEGER PRIMARY KEY, pid INTEGER NOT NULL, sequence_nr INTEGER NOT NULL,
          writer INTEGER NOT NULL, incarnation INTEGER NOT NULL, counter INTEGER NOT NULL, hlc INTEGER NOT NULL,
          wall_time INTEGER NOT NULL, manifest INTEGER NOT NULL, correlation TEXT, cause_pid INTEGER, cause_nr INTEGER,
          object TEXT, crc32c INTEGER NOT NULL, payload TEXT NOT NULL, UNIQUE(pid, sequence_nr))
        """,
        """
        CREATE TABLE snapshot(pid INTEGER NOT NULL, sequence_nr INTEGER NOT NULL, manifest INTEGER NOT NULL,
          hlc INTEGER NOT NULL, crc32c INTEGER NOT NULL, payload TEXT NOT NULL, UNIQUE(pid, sequence_nr))
        """,
    ];

    /// <summary>Creates the tables if the file is new. Several processes may call it concurrently.</summary>
    /// <param name="applicationId">Distinguishes the file from other programs' databases.</param>
    /// <param name="version">The format that is written.</param>
    /// <param name="extraSchema">Additional schema statements for this kind of file.</param>
    public static void CreateIfNew(SqliteConnection connection, int applicationId, int version, ReadOnlySpan<string> extraSchema)
    {
        if (!IsNew(connection))
            return;
        // One transaction: a process that dies here leaves an empty database, which is new again the next time.
        connection.Execute("BEGIN IMMEDIATE");
        try
        {
            if (IsNew(connection))
            {
                foreach (var table in Tables)
                    connection.Execute(table);
                foreach (var statement in extraSchema)
                    connection.Execute(statement);
                connection.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA application_id = {applicationId}"));
                connection.Execute(string.Create(CultureInfo.InvariantCulture, $"PRAGMA user_version = {version}"));
            }
            connection.Execute("COMMIT");
        }
        catch (JournalException)
        {
            connection.Rollback();
            throw;
        }
    }

    private static bool IsNew(SqliteConnection connection) => connection.Query("PRAGMA user_version") == 0
        && connection.Query("PRAGMA application_id") == 0 && connection.Query("SELECT count(*) FROM sqlite_schema") == 0;
}
