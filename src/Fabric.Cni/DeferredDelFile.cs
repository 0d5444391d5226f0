using System.Globalization;
using System.Text;
using Fabric.Messages.Cni;

namespace Fabric.Cni;

/// <summary>The file in which a DEL waits for an agent. Only root can read it, because a network configuration may hold credentials.</summary>
internal sealed unsafe class DeferredDelFile(string socketPath, CniRequestFrame request)
{
    private const uint OwnerOnly = 0x1C0; // 0700

    private readonly string _directory = DeferredDel.DirectoryOf(socketPath);
    private readonly DateTimeOffset _calledAt = DateTimeOffset.UtcNow;

    public string Path => _directory + "/" + DeferredDel.FileNameOf(request);

    public bool Exists
    {
        get
        {
            fixed (byte* path = Terminated(Path))
                return Libc.Access(path, 0) == 0;
        }
    }

    /// <summary>Writes the file atomically and durably. A repeated DEL keeps the first one's file, which has the namespace and <c>prevResult</c>.</summary>
    /// <returns>Why the DEL is not stored; null if it is.</returns>
    public string? Store() => (Exists ? null : Create()) is { } fault ? "the DEL can't be stored in " + _directory + ": " + fault : null;

    private string? Create()
    {
        var bytes = new DeferredDel(_calledAt, request).Encode();
        if (bytes.Length > DeferredDel.MaxFileBytes)
            return "it is longer than " + (DeferredDel.MaxFileBytes / 1024).ToString(CultureInfo.InvariantCulture) + " KiB";
        var errno = CreateDirectory(_directory);
        if (errno == 0 && IsFull())
            return "it holds " + DeferredDel.MaxFiles.ToString(CultureInfo.InvariantCulture) + " files already";
        if (errno == 0)
            errno = Write(bytes);
        return errno == 0 ? null : Libc.Describe(errno);
    }

    private int Write(byte[] bytes)
    {
        fixed (byte* temporary = Terminated(Path + ".XXXXXX"), path = Terminated(Path))
        {
            var file = Libc.CreateTemporaryFile(temporary);
            if (file < 0)
                return Libc.Errno;
            var errno = Descriptors.WriteAll(file, bytes);
            if (errno == 0 && (Libc.Sync(file) < 0 || Libc.Rename(temporary, path) < 0))
                errno = Libc.Errno;
            _ = Libc.Close(file);
            if (errno == 0)
                SyncDirectory(_directory);
            else
                _ = Libc.Unlink(temporary);
            return errno;
        }
    }

    private bool IsFull()
    {
        nint entries;
        fixed (byte* path = Terminated(_directory))
            entries = Libc.OpenDirectory(path);
        if (entries == 0)
            return false;
        // "." and ".." are listed too.
        var count = -2;
        while (count < DeferredDel.MaxFiles && Libc.ReadDirectory(entries) != 0)
            count++;
        _ = Libc.CloseDirectory(entries);
        return count >= DeferredDel.MaxFiles;
    }

    /// <summary>Creates a directory and its missing parents. Returns the errno, or 0.</summary>
    private static int CreateDirectory(string directory)
    {
        var parent = directory[..Math.Max(1, directory.LastIndexOf('/'))];
        fixed (byte* path = Terminated(directory))
        {
            var errno = Libc.MakeDirectory(path, OwnerOnly) == 0 ? 0 : Libc.Errno;
            if (errno == Libc.ENOENT && parent != directory && (errno = CreateDirectory(parent)) == 0)
                errno = Libc.MakeDirectory(path, OwnerOnly) == 0 ? 0 : Libc.Errno;
            if (errno == 0)
                SyncDirectory(parent);
            return errno == Libc.EEXIST ? 0 : errno;
        }
    }

    /// <summary>A failure is ignored. The file could then be lost only with the power, and after a boot the agent detaches every pod anyway.</summary>
    private static void SyncDirectory(string directory)
    {
        int descriptor;
        fixed (byte* path = Terminated(directory))
            descriptor = Libc.Open(path, Libc.ReadOnly | Libc.CloseOnExec);
        if (descriptor < 0)
            return;
        _ = Libc.Sync(descriptor);
        _ = Libc.Close(descriptor);
    }

    private static byte[] Terminated(string path) => Encoding.UTF8.GetBytes(path + '\0');
}
