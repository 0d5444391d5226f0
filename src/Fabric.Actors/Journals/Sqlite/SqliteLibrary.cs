using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;

namespace Fabric.Actors;

/// <summary>Loads the SQLite library embedded in this assembly, and falls back to the system's.</summary>
/// <remarks>
/// SQLite 3.7.0 to 3.51.2 loses committed pages if a checkpoint starts on a fully checkpointed WAL while another connection commits (sqlite.org/wal.html,
/// "The WAL-Reset Bug"). The journal has exactly this write pattern, and distributions ship affected versions.
/// </remarks>
public sealed unsafe partial class SqliteLibrary
{
    /// <summary>The library name in P/Invoke declarations. It resolves to <see cref="Current"/>.</summary>
    internal const string Name = "fabric-sqlite";

    private const string SystemLibrary = "libsqlite3.so.0";
    private const string EmbeddedLibrary = "libe_sqlite3.so";
    private const uint CloseOnExec = 1;
    private const int ConfigMemoryStatistics = 9;

    private static readonly Lazy<SqliteLibrary> s_current = new(LoadEmbedded);

    private readonly int _version;
    private readonly string? _failure;

    private SqliteLibrary(nint handle, string? failure)
    {
        Handle = handle;
        _version = ((delegate* unmanaged<int>)NativeLibrary.GetExport(handle, "sqlite3_libversion_number"))();
        _failure = failure;
    }

    /// <summary>Loaded with the first connection: a command that reads no journal pays nothing for it.</summary>
    /// <exception cref="DllNotFoundException">Neither library can be loaded.</exception>
    public static SqliteLibrary Current => s_current.Value;

    /// <summary>For <see cref="NativeLibrary.GetExport"/>.</summary>
    public nint Handle { get; }

    public string Version => string.Create(CultureInfo.InvariantCulture, $"{_version / 1_000_000}.{_version / 1000 % 1000}.{_version % 1000}");

    /// <summary>A warning for the operator if this version has the WAL-reset bug; otherwise null.</summary>
    public string? Warning => HasWalResetFix(_version)
        ? null
        : $"this machine's SQLite {Version} can damage the journal and a cluster store in a file: under constant writing, "
            + $"committed events may be lost and the file may become unreadable; install SQLite 3.51.3 or newer as {SystemLibrary} "
            + $"({_failure})";

    /// <param name="embedded">The embedded library.</param>
    /// <exception cref="DllNotFoundException">Neither the embedded library nor the system's can be loaded.</exception>
    internal static SqliteLibrary Load(Stream embedded)
    {
        try
        {
            var handle = LoadFromMemory(embedded);
            // SQLite's memory statistics take a process-wide lock for each allocation, so readers of different files would wait for each other.
            _ = ((delegate* unmanaged<int, int, int>)NativeLibrary.GetExport(handle, "sqlite3_config"))(ConfigMemoryStatistics, 0);
            return new SqliteLibrary(handle, null);
        }
        catch (Exception e) when (e is IOException or DllNotFoundException or BadImageFormatException)
        {
            return new SqliteLibrary(NativeLibrary.Load(SystemLibrary), $"the embedded SQLite library can't be loaded: {e.Message}");
        }
    }

    /// <summary>Whether a version has the fix for the WAL-reset bug, which was backported to 3.44 and 3.50.</summary>
    internal static bool HasWalResetFix(int version) => version is >= 3_051_003 or >= 3_050_007 and < 3_051_000 or >= 3_044_006 and < 3_045_000;

    [ModuleInitializer]
    [SuppressMessage("Usage", "CA2255", Justification = "The optimizing JIT binds some imports when it compiles their caller, before any connection is open.")]
    internal static void Register() =>
        NativeLibrary.SetDllImportResolver(typeof(SqliteLibrary).Assembly, (name, _, _) => name == Name ? Current.Handle : 0);

    private static SqliteLibrary LoadEmbedded()
    {
        using var embedded = typeof(SqliteLibrary).Assembly.GetManifestResourceStream(EmbeddedLibrary)!;
        return Load(embedded);
    }

    // Loads the library from a file in memory. So a single-file program needs no directory to unpack it to, which may be read-only, shared or full.
    private static nint LoadFromMemory(Stream embedded)
    {
        var descriptor = CreateMemoryFile(EmbeddedLibrary, CloseOnExec);
        if (descriptor < 0)
            throw new IOException($"memfd_create: {Marshal.GetLastPInvokeErrorMessage()}");
        // Keep the descriptor open. The dynamic loader identifies libraries by path, and would confuse this one with a later file that reused the number.
        using var file = new FileStream(new SafeFileHandle(descriptor, ownsHandle: false), FileAccess.Write, bufferSize: 0);
        embedded.CopyTo(file);
        return NativeLibrary.Load(string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{descriptor}"));
    }

    [LibraryImport("libc", EntryPoint = "memfd_create", SetLastError = true, StringMarshalling = StringMarshalling.Utf8)]
    private static partial int CreateMemoryFile(string name, uint flags);
}
