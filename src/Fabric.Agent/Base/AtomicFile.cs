using Fabric.Linux;
using Fabric.Linux.State;

namespace Fabric.Agent.Base;

/// <summary>Writes files atomically: a file has its old content or its new one, even after a power cut.</summary>
/// <remarks>Each call's change is on the disk before the call returns, so changes to several files become durable in the order of the calls.</remarks>
public static class AtomicFile
{
    public const UnixFileMode Private = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    public const UnixFileMode Readable = Private | UnixFileMode.GroupRead | UnixFileMode.OtherRead;

    public const UnixFileMode Executable =
        Readable | UnixFileMode.UserExecute | UnixFileMode.GroupExecute | UnixFileMode.OtherExecute;

    /// <summary>Writes a file next to the old one, syncs it, and renames it. This can also replace a program that is running.</summary>
    /// <exception cref="IOException">The old content is still there, or may be after a power cut.</exception>
    public static void Write(string path, ReadOnlySpan<byte> content, UnixFileMode mode)
    {
        // Runtimes read every *.conf and *.conflist in their directory, so the temporary name has a different extension.
        var temporaryPath = TemporaryPathOf(path);
        var options = new FileStreamOptions { Mode = FileMode.Create, Access = FileAccess.Write, UnixCreateMode = mode };
        using (var file = new FileStream(temporaryPath, options))
        {
            file.Write(content);
            // The umask reduces the mode at creation, and a file left by an earlier attempt keeps its own mode.
            File.SetUnixFileMode(file.SafeFileHandle, mode);
            file.Flush(flushToDisk: true);
        }
        File.Move(temporaryPath, path, overwrite: true);
        SyncDirectory(path);
    }

    /// <summary>As <see cref="Write"/>, but does nothing if the file is already up to date, so that a full disk causes no failure.</summary>
    /// <exception cref="IOException">The old content is still there, or may be after a power cut.</exception>
    public static void WriteIfChanged(string path, ReadOnlySpan<byte> content, UnixFileMode mode)
    {
        if (!IsUpToDate(path, content, mode))
            Write(path, content, mode);
    }

    /// <returns>Whether the file existed.</returns>
    /// <exception cref="IOException">The file may still exist, or exist again after a power cut.</exception>
    public static bool Delete(string path)
    {
        var existed = File.Exists(path);
        File.Delete(path);
        SyncDirectory(path);
        return existed;
    }

    /// <summary>The path of the new content while it is written. A crash may leave this file behind.</summary>
    public static string TemporaryPathOf(string path) => $"{path}.fabric-new";

    /// <summary>Whether the file already has this content and mode.</summary>
    public static bool IsUpToDate(string path, ReadOnlySpan<byte> content, UnixFileMode mode) =>
        File.Exists(path) && File.GetUnixFileMode(path) == mode && new FileInfo(path).Length == content.Length
        && File.ReadAllBytes(path).AsSpan().SequenceEqual(content);

    private static void SyncDirectory(string path)
    {
        try
        {
            DirectoryEntries.Sync(Path.GetDirectoryName(path)!);
        }
        catch (SystemCallException e)
        {
            throw new IOException(e.Message, e);
        }
    }
}
