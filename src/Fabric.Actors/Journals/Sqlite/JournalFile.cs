using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>Opens and validates a journal file, and creates its tables.</summary>
/// <remarks>The format is described in docs/journal-format.md; sqlite.org/fileformat2.html has the header's fields.</remarks>
internal static class JournalFile
{
    // Stores the highest format level that the file may contain.
    private const string VersionPragma = "PRAGMA user_version";

    /// <summary>"FABR", so that <c>file</c> and we can tell a journal from another SQLite database.</summary>
    public const int ApplicationId = 0x4641_4252;

    private const int IncrementalVacuum = 2;
    private const int HeaderBytes = 100;
    private const int LogHeaderBytes = 32;

    private const string TextTable =
        "CREATE TABLE text(id INTEGER PRIMARY KEY, last_ordering INTEGER NOT NULL, crc32c INTEGER NOT NULL, text TEXT NOT NULL)";

    // Only the first events of a request refer to a Kubernetes object, so this partial index barely slows appends.
    private const string ObjectIndex = "CREATE INDEX IF NOT EXISTS event_object ON event(object) WHERE object IS NOT NULL";

    /// <summary>The writer's connection, with all checks done and the tables made if the file is new.</summary>
    public static SqliteConnection OpenWriter(string path)
    {
        var mayBeTruncated = CheckHeader(path);
        var connection = SqliteConnection.Open(path, path, SqliteNative.OpenReadWrite | SqliteNative.OpenCreate,
            TimeSpan.FromSeconds(1));
        try
        {
            // On a read-only disk SQLite falls back to a read-only connection, which would stay read-only after the disk recovers.
            if (connection.IsReadOnly)
                throw new JournalException($"open {path}", "the file is read-only; check its permissions and how its disk is mounted",
                    isTransient: true) { IsDiskFault = true, File = path };
            // Setting it again would be a write, which fails on a full disk.
            if (connection.Query("PRAGMA auto_vacuum") != IncrementalVacuum)
                connection.Execute("PRAGMA auto_vacuum = INCREMENTAL");
            connection.Execute("PRAGMA cache_size = -16000");
            connection.Execute("PRAGMA journal_mode = WAL");
            connection.Execute("PRAGMA synchronous = NORMAL");
            connection.Execute("PRAGMA wal_autocheckpoint = 0");
            StreamTables.CreateIfNew(connection, ApplicationId, FormatLevel.OldestWritten, [TextTable]);
            CheckFormat(connection);
            CheckLength(connection, mayBeTruncated);
            CheckIndexes(connection);
            connection.Execute(ObjectIndex);
            if (LevelOf(connection) < FormatLevel.OldestWritten)
                SetLevel(connection, FormatLevel.OldestWritten);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Opens a new file for a copy, without a write-ahead log: an incomplete copy is useless anyway, and it has no readers yet.</summary>
    public static SqliteConnection OpenCopy(string path)
    {
        var connection = OpenWriter(path);
        connection.Execute("PRAGMA journal_mode = OFF");
        connection.Execute("PRAGMA synchronous = OFF");
        return connection;
    }

    /// <summary>Leaves the copy in rollback journal mode, so that it can be read from a read-only location.</summary>
    public static void FinishCopy(SqliteConnection connection) => connection.Execute("PRAGMA journal_mode = DELETE");

    /// <summary>Opens a second connection to the writer's file, for WAL checkpoints.</summary>
    public static SqliteConnection OpenCheckpointer(string path)
    {
        var connection = SqliteConnection.Open(path, path, SqliteNative.OpenReadWrite, TimeSpan.Zero);
        connection.Execute("PRAGMA synchronous = NORMAL");
        connection.Execute("PRAGMA wal_autocheckpoint = 0");
        return connection;
    }

    /// <summary>A connection that can't write, for a file that others may be writing, or for a copy.</summary>
    /// <remarks>
    /// SQLite keeps the WAL index in a shared-memory file next to the journal, which can't be created on a full or read-only disk. In that case an empty WAL
    /// needs no index, and any other is indexed in process memory (sqlite.org/wal.html, "Read-Only Databases"; sqlite.org/vfs.html, unix-excl). The latter
    /// locks other processes out while the file is open.
    /// </remarks>
    public static SqliteConnection OpenReader(string path)
    {
        CheckHeader(path);
        if (!File.Exists(path))
            throw new JournalException($"open {path}", "there is no such file", isTransient: false);
        try
        {
            return OpenReader(path, path, SqliteNative.OpenReadOnly);
        }
        catch (JournalException e) when (e.IsDiskFault)
        {
            return LogLength(path) == 0
                ? OpenReader(path, $"{UriOf(path)}?immutable=1", SqliteNative.OpenReadOnly | SqliteNative.OpenUri)
                : OpenReader(path, $"{UriOf(path)}?vfs=unix-excl", SqliteNative.OpenReadWrite | SqliteNative.OpenUri);
        }
    }

    private static SqliteConnection OpenReader(string path, string name, int flags)
    {
        var connection = SqliteConnection.Open(path, name, flags, TimeSpan.FromSeconds(2));
        try
        {
            connection.Execute("PRAGMA query_only = 1");
            // The kernel caches the file too, and the web UI keeps hundreds of journals open.
            connection.Execute("PRAGMA cache_size = -128");
            CheckFormat(connection);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    public static int LevelOf(SqliteConnection connection) => (int)connection.Query(VersionPragma);

    public static void SetLevel(SqliteConnection connection, int level) =>
        connection.Execute(string.Create(CultureInfo.InvariantCulture, $"{VersionPragma} = {level}"));

    private static string UriOf(string path) => $"file:{Uri.EscapeDataString(path).Replace("%2F", "/", StringComparison.Ordinal)}";

    private static void CheckFormat(SqliteConnection connection)
    {
        var application = connection.Query("PRAGMA application_id");
        if (application != ApplicationId)
        {
            throw Damaged(connection.Path, connection.Query("PRAGMA page_count") == 0
                ? "the file is empty"
                : $"it is an SQLite database, but not a journal (application id {application})");
        }
        var version = LevelOf(connection);
        if (version > FormatLevel.Newest)
        {
            throw new JournalException($"open {connection.Path}", $"it is written in journal format {version}, and this version of Fabric "
                + $"reads up to format {FormatLevel.Newest}: use a version that reads format {version}", isTransient: false)
            {
                IsNewerFormat = true, File = connection.Path,
            };
        }
        if (version < 1)
            throw Damaged(connection.Path, $"it states no journal format (user_version {version})");
    }

    // After a complete checkpoint everything is in the file, so it must be as long as the database says. While another process reads the journal, the
    // checkpoint is incomplete, and the last pages may be in the log alone.
    private static void CheckLength(SqliteConnection connection, bool mayBeTruncated)
    {
        var isLogEmpty = TryTruncateWal(connection);
        var pages = connection.Query("PRAGMA page_count");
        var expected = pages * connection.Query("PRAGMA page_size");
        var length = SymbolicLinks.Resolve(connection.Path).Length;
        if (isLogEmpty && length < expected)
            throw Damaged(connection.Path, $"it is truncated: {length} bytes where {pages} pages take {expected}");
        if (mayBeTruncated && connection.QueryText("PRAGMA quick_check(1)") is var found && found != "ok")
            throw Damaged(connection.Path, $"it is truncated: {found}");
    }

    private static bool TryTruncateWal(SqliteConnection connection)
    {
        try
        {
            return connection.Checkpoint(SqliteNative.CheckpointTruncate) == (0, 0);
        }
        catch (JournalException e) when (e.IsDiskFault)
        {
            // The disk has no space for the checkpoint. The pages stay readable in the WAL.
            return false;
        }
    }

    // A name or snapshot that is missing from its index would look as if it had never been written. Missing events show as gaps.
    private static void CheckIndexes(SqliteConnection connection)
    {
        foreach (var table in (ReadOnlySpan<string>)["meta", "persistence_id", "manifest", "writer", "head", "snapshot"])
        {
            if (connection.QueryText($"PRAGMA integrity_check({table})") is var found && found != "ok")
                throw Damaged(connection.Path, $"table {table} is damaged: {found}");
        }
    }

    /// <returns>
    /// True if the file is shorter than its header says, but a log may hold the rest. Either a checkpoint was interrupted or the file was truncated;
    /// only reading all of it tells which.
    /// </returns>
    private static bool CheckHeader(string path)
    {
        FileInfo file;
        Span<byte> header = stackalloc byte[HeaderBytes];
        var read = 0;
        try
        {
            file = SymbolicLinks.Resolve(path);
            if (!file.Exists || file.Length == 0 || SqliteConnection.IsOpen(path))
                return false;
            using var stream = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
            read = stream.ReadAtLeast(header, HeaderBytes, throwOnEndOfStream: false);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new JournalException($"open {path}", e.Message, isTransient: e is IOException, e);
        }
        if (!header[..Math.Min(read, 16)].SequenceEqual("SQLite format 3\0"u8[..Math.Min(read, 16)]))
            throw Damaged(path, $"it is not an SQLite database: it begins with {FormatBytes(header[..Math.Min(read, 16)])}");
        if (read < HeaderBytes)
            throw Damaged(path, $"it is truncated: {file.Length} bytes where an SQLite header alone takes {HeaderBytes}");
        int pageBytes = BinaryPrimitives.ReadUInt16BigEndian(header[16..]);
        var expected = BinaryPrimitives.ReadUInt32BigEndian(header[28..]) * (pageBytes == 1 ? 65536L : pageBytes);
        file.Refresh();
        var lengthIsStated = header[24..28].SequenceEqual(header[92..96]);
        if (!lengthIsStated || file.Length >= expected)
            return false;
        return LogLength(path) > LogHeaderBytes
            ? true
            : throw Damaged(path, $"it is truncated: {file.Length} bytes where its header states {expected}");
    }

    // SQLite keeps the log next to a link's target.
    public static long LogLength(string path) => new FileInfo(SymbolicLinks.Resolve(path).FullName + "-wal") is { Exists: true } log ? log.Length : 0;

    private static string FormatBytes(ReadOnlySpan<byte> bytes) =>
        bytes.ContainsAnyExceptInRange((byte)' ', (byte)'~') ? Convert.ToHexStringLower(bytes) : $"'{Encoding.ASCII.GetString(bytes)}'";

    private static JournalException Damaged(string path, string found) => new($"open {path}", found, isTransient: false)
    {
        IsDamage = true, File = path,
    };
}
