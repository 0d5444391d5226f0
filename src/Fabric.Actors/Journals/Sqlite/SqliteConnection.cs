using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Actors;

/// <summary>One connection to one file; used by one thread at a time.</summary>
public sealed unsafe class SqliteConnection : IDisposable
{
    private static readonly Dictionary<string, int> s_connectionsByFile = [];

    private readonly SqliteHandle _handle;
    private readonly List<SqliteStatement> _statements = [];
    private readonly string _file;
    private int* _framesInLog;

    private SqliteConnection(SqliteHandle handle, string path)
    {
        _handle = handle;
        Path = path;
        _file = System.IO.Path.GetFullPath(path);
        AdjustOpenCount(1);
    }

    public string Path { get; }

    /// <summary>The extended code of the last error (sqlite.org/rescode.html).</summary>
    public int LastErrorCode => SqliteNative.ExtendedErrorCode(_handle);

    public bool InTransaction => SqliteNative.GetAutocommit(_handle) == 0;

    /// <summary>Whether the connection is read-only, either as requested or because the disk is.</summary>
    public bool IsReadOnly => SqliteNative.IsReadOnly(_handle, "main") == 1;

    /// <summary>Whether the open file was deleted, renamed or replaced.</summary>
    public bool HasMoved => SqliteNative.FileControl(_handle, null, SqliteNative.FileHasMoved, out var moved) == SqliteNative.Ok && moved != 0;

    public int Changes => SqliteNative.Changes(_handle);

    /// <exception cref="JournalException">The file cannot be opened.</exception>
    public static SqliteConnection Open(string path, string name, int flags, TimeSpan busyTimeout)
    {
        // Every use of the binding begins here, so this loads the binding's library.
        _ = SqliteLibrary.Current;
        var code = SqliteNative.Open(name, out var handle, flags | SqliteNative.OpenNoMutex, 0);
        var connection = new SqliteConnection(handle, path);
        if (code != SqliteNative.Ok)
        {
            var error = connection.Error("open");
            connection.Dispose();
            throw error;
        }
        // SQLite creates a database for everyone to read, and gives its later log the database's mode.
        if ((flags & SqliteNative.OpenCreate) != 0)
            Array.ForEach([path, $"{path}-wal", $"{path}-shm"], PrivateFiles.Restrict);
        _ = SqliteNative.BusyTimeout(handle, (int)busyTimeout.TotalMilliseconds);
        return connection;
    }

    /// <summary>Whether this process has a connection to a file.</summary>
    /// <remarks>Nothing but SQLite may open it then: closing any descriptor releases all of the process's POSIX locks on the file.</remarks>
    public static bool IsOpen(string path)
    {
        lock (s_connectionsByFile)
            return s_connectionsByFile.ContainsKey(System.IO.Path.GetFullPath(path));
    }

    /// <summary>A statement that lives as long as the connection.</summary>
    public SqliteStatement Prepare(string sql)
    {
        var statement = Compile(sql, SqliteNative.PreparePersistent);
        _statements.Add(statement);
        return statement;
    }

    /// <summary>A statement that the caller disposes of.</summary>
    public SqliteStatement PrepareOnce(string sql) => Compile(sql, 0);

    /// <summary>Executes one statement once.</summary>
    public void Execute(string sql)
    {
        using var statement = Compile(sql, 0);
        statement.Run();
    }

    public long Query(string sql)
    {
        using var statement = Compile(sql, 0);
        return statement.Scalar() ?? 0;
    }

    public string QueryText(string sql)
    {
        using var statement = Compile(sql, 0);
        return statement.Step() ? statement.Text(0) : "";
    }

    /// <summary>Rolls back the open transaction, if there is one: after some errors SQLite has already done so itself.</summary>
    public void Rollback()
    {
        if (InTransaction)
            Execute("ROLLBACK");
    }

    /// <summary>How many frames the write-ahead log held after this connection's last commit.</summary>
    public int FramesInLog => _framesInLog is null ? 0 : Volatile.Read(ref *_framesInLog);

    /// <summary>Installs the WAL hook that updates <see cref="FramesInLog"/>. It replaces SQLite's automatic checkpoints.</summary>
    public void CountLogFrames()
    {
        _framesInLog = (int*)NativeMemory.AllocZeroed(sizeof(int));
        SqliteNative.WalHook(_handle, &StoreFrames, _framesInLog);
    }

    /// <returns>How many frames the log holds, and how many of them are in the database file now.</returns>
    public (int InLog, int Checkpointed) Checkpoint(int mode)
    {
        var code = SqliteNative.Checkpoint(_handle, null, mode, out var inLog, out var done);
        if (code != SqliteNative.Ok && (code & 0xFF) != SqliteNative.Busy)
            throw Error("checkpoint");
        return (inLog, done);
    }

    public JournalException Error(string operation)
    {
        var code = LastErrorCode;
        var message = Marshal.PtrToStringUTF8((nint)SqliteNative.ErrorMessage(_handle)) ?? "";
        var meaning = Marshal.PtrToStringUTF8((nint)SqliteNative.ErrorText(code)) ?? "";
        var description = message == meaning ? message : $"{message} ({meaning})";
        return new JournalException($"{Path}: {operation}", $"{description}, SQLite code {code}", IsTransient(code))
        {
            IsDamage = (code & 0xFF) is SqliteNative.Corrupt or SqliteNative.NotADatabase,
            IsDiskFault = (code & 0xFF) is SqliteNative.Full or SqliteNative.IoError or SqliteNative.CannotOpen or SqliteNative.ReadOnly,
            File = Path,
        };
    }

    public void Dispose()
    {
        if (_handle.IsClosed)
            return;
        foreach (var statement in _statements)
            statement.Dispose();
        _handle.Dispose();
        AdjustOpenCount(-1);
        NativeMemory.Free(_framesInLog);
        _framesInLog = null;
    }

    private static bool IsTransient(int code) => (code & 0xFF) is SqliteNative.Busy or SqliteNative.Locked or SqliteNative.NoMemory
        or SqliteNative.Interrupt or SqliteNative.IoError or SqliteNative.Full or SqliteNative.CannotOpen;

    private void AdjustOpenCount(int change)
    {
        lock (s_connectionsByFile)
        {
            if ((s_connectionsByFile[_file] = s_connectionsByFile.GetValueOrDefault(_file) + change) == 0)
                s_connectionsByFile.Remove(_file);
        }
    }

    private SqliteStatement Compile(string sql, uint flags)
    {
        var utf8 = Encoding.UTF8.GetBytes(sql);
        fixed (byte* text = utf8)
        {
            if (SqliteNative.Prepare(_handle, text, utf8.Length, flags, out var statement, 0) != SqliteNative.Ok)
            {
                var error = Error(sql);
                statement.Dispose();
                throw error;
            }
            return new SqliteStatement(this, statement, sql);
        }
    }

    [UnmanagedCallersOnly]
    private static int StoreFrames(void* context, nint database, byte* name, int frames)
    {
        Volatile.Write(ref *(int*)context, frames);
        return SqliteNative.Ok;
    }
}

/// <summary>A database connection; closed when the last statement on it is finalized (sqlite3_close_v2).</summary>
public sealed class SqliteHandle : SafeHandleZeroOrMinusOneIsInvalid
{
    public SqliteHandle() : base(ownsHandle: true)
    {
    }

    protected override bool ReleaseHandle() => SqliteNative.Close(handle) == SqliteNative.Ok;
}
