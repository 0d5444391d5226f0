using Fabric.Actors;

namespace Fabric.Cluster;

/// <summary>One connection to the store's file, with its prepared statements. The caller locks it.</summary>
internal sealed class SqliteClusterSession : IDisposable
{
    private readonly SqliteConnection _connection;
    private readonly SqliteStatement _dataVersion;
    private readonly SqliteStatement _begin;
    private readonly SqliteStatement _commit;
    private long? _lastDataVersion;

    private SqliteClusterSession(SqliteConnection connection, string cluster)
    {
        _connection = connection;
        Rows = new JournalRows(connection, $"{cluster}/");
        Streams = new SqliteStreamTables(connection, Rows);
        Leases = new SqliteLeaseTable(connection, $"{cluster}/");
        _begin = connection.Prepare("BEGIN IMMEDIATE");
        _commit = connection.Prepare("COMMIT");
        _dataVersion = connection.Prepare("PRAGMA data_version");
        _lastDataVersion = _dataVersion.Scalar();
    }

    public JournalRows Rows { get; }

    public SqliteStreamTables Streams { get; }

    public SqliteLeaseTable Leases { get; }

    /// <inheritdoc cref="SqliteConnection.HasMoved"/>
    public bool HasMoved => _connection.HasMoved;

    /// <exception cref="JournalException">The file can't be opened, or is not a cluster store.</exception>
    public static SqliteClusterSession Open(string path, string cluster)
    {
        var connection = SqliteClusterFile.Open(path, SqliteClusterStore.BusyTimeout);
        try
        {
            return new SqliteClusterSession(connection, cluster);
        }
        catch (JournalException)
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Whether another connection has written since the last call.</summary>
    public bool PollChanges()
    {
        var version = _dataVersion.Scalar();
        if (version == _lastDataVersion)
            return false;
        _lastDataVersion = version;
        // The write may have restored a backup, in which the cached stream, manifest and writer names have other row ids.
        Rows.ClearCaches();
        return true;
    }

    public T Transact<T>(Func<SqliteClusterSession, T> work)
    {
        try
        {
            _begin.Run();
            var result = work(this);
            _commit.Run();
            return result;
        }
        catch
        {
            Rows.ClearCaches();
            _connection.Rollback();
            throw;
        }
    }

    public void Dispose() => _connection.Dispose();
}
