using System.IO.Enumeration;
using System.Net;
using Fabric.Archive;
using Fabric.Linux;
using Fabric.Linux.State;

namespace Fabric.HistoryServer;

/// <summary>Keeps each object in a file below one folder.</summary>
internal sealed class VolumeStore(string root) : IObjectStore
{
    /// <summary>The name prefix of temporary files. A file left by a crash is deleted with its folder.</summary>
    private const char TemporaryPrefix = '.';

    /// <summary>ENOSPC, EROFS and EDQUOT. On Linux, an <see cref="IOException"/> has the errno as its HResult.</summary>
    private const int NoSpace = 28, ReadOnly = 30, QuotaExceeded = 122;

    public Task PutAsync(string key, byte[] content, CancellationToken cancellationToken, string? obsoleteKey = null) => Run($"write {key}", () =>
    {
        var path = Path.Combine(root, key);
        try
        {
            Write(path, content, null);
        }
        catch (DirectoryNotFoundException)
        {
            // A concurrent deletion has removed the folder while it was empty.
            Write(path, content, null);
        }
        catch (IOException e) when (e.HResult == NoSpace && obsoleteKey is not null)
        {
            Write(path, content, Path.Combine(root, obsoleteKey));
        }
        return true;
    });

    public async Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken, MemoryBudget.Reservation? memory = null)
    {
        var file = new FileInfo(Path.Combine(root, key));
        if (memory is not null && file.Exists)
            await memory.ResizeAsync(file.Length, cancellationToken);
        return await Run($"read {key}", () => ReadIfExists(() => File.ReadAllBytes(file.FullName)));
    }

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken) => List(prefix).ToAsyncEnumerable();

    public Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken) => Run($"list {folder}", () =>
        ReadIfExists(() => Directory.EnumerateDirectories(Path.Combine(root, folder)).Select(path => Path.GetFileName(path)).ToList()) ?? []);

    public Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken) => Run("delete files", () =>
    {
        var folders = new HashSet<string>();
        foreach (var key in keys.Where(key => File.Exists(Path.Combine(root, key))))
        {
            File.Delete(Path.Combine(root, key));
            folders.Add(Path.GetDirectoryName(key)!);
        }
        // An empty folder takes an inode too, and may keep the blocks of its former entries.
        foreach (var folder in folders.Where(folder => folder.Length > 0))
            DeleteIfEmpty(Path.Combine(root, folder));
        return true;
    });

    public Task DeleteFolderAsync(string folder, CancellationToken cancellationToken) => Run($"delete {folder}", () =>
    {
        if (Path.Combine(root, folder) is var path && Directory.Exists(path))
            Directory.Delete(path, recursive: true);
        return true;
    });

    public StoreStatus ReadStatus() =>
        ReadSize() is { } size ? new StoreStatus(size.Bytes > 0 ? size.Bytes : null, size.Inodes > 0 ? size.Inodes : null) : new StoreStatus();

    public void Dispose()
    {
    }

    /// <param name="obsoletePath">An empty file whose inode is used instead of a new one.</param>
    private static void Write(string path, byte[] content, string? obsoletePath)
    {
        var folder = Path.GetDirectoryName(path)!;
        CreateFolder(folder);
        var temporaryPath = Path.Combine(folder, $"{TemporaryPrefix}{Guid.NewGuid():n}");
        if (obsoletePath is not null)
            File.Move(obsoletePath, temporaryPath, overwrite: true);
        try
        {
            using (var file = File.OpenHandle(temporaryPath, FileMode.OpenOrCreate, FileAccess.Write))
            {
                RandomAccess.Write(file, content, 0);
                if (content.Length > 0)
                    RandomAccess.FlushToDisk(file);
            }
            File.Move(temporaryPath, path, overwrite: true);
        }
        catch when (File.Exists(temporaryPath))
        {
            if (obsoletePath is null)
                File.Delete(temporaryPath);
            else
                File.Move(temporaryPath, obsoletePath, overwrite: true);
            throw;
        }
        DirectoryEntries.Sync(folder);
    }

    private static T? ReadIfExists<T>(Func<T> read)
        where T : class
    {
        try
        {
            return read();
        }
        catch (IOException e) when (e is FileNotFoundException or DirectoryNotFoundException)
        {
            return null;
        }
    }

    private static void CreateFolder(string folder)
    {
        if (Directory.Exists(folder))
            return;
        var parent = Path.GetDirectoryName(folder)!;
        CreateFolder(parent);
        Directory.CreateDirectory(folder, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        DirectoryEntries.Sync(parent);
    }

    private static void DeleteIfEmpty(string folder)
    {
        try
        {
            Directory.Delete(folder);
        }
        catch (IOException)
        {
            // It has files, or is already gone.
        }
    }

    private IEnumerable<StoredObject> List(string prefix)
    {
        var name = prefix[(prefix.LastIndexOf('/') + 1)..];
        var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(root, prefix[..^name.Length])));
        var options = new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = false, AttributesToSkip = 0 };
        var operation = $"list {prefix}";
        using var files = Guard(operation, () => ReadIfExists(() => new FileSystemEnumerable<StoredObject>(folder, ToObject, options)
        {
            ShouldIncludePredicate = (ref entry) => Matches(ref entry) && !entry.IsDirectory && entry.FileName[0] != TemporaryPrefix,
            ShouldRecursePredicate = Matches,
        }.GetEnumerator()));
        while (files is not null && Guard(operation, files.MoveNext))
            yield return files.Current;

        bool Matches(ref FileSystemEntry entry) => entry.Directory.Length > folder.Length || entry.FileName.StartsWith(name);

        StoredObject ToObject(ref FileSystemEntry entry) => new(Path.GetRelativePath(root, entry.ToFullPath()), entry.Length);
    }

    private FileSystemSize? ReadSize()
    {
        try
        {
            return FileSystemSize.Of(root);
        }
        catch (SystemCallException)
        {
            return null;
        }
    }

    private Task<T> Run<T>(string operation, Func<T> work)
    {
        try
        {
            return Task.FromResult(Guard(operation, work));
        }
        catch (ArchiveException e)
        {
            return Task.FromException<T>(e);
        }
    }

    private T Guard<T>(string operation, Func<T> work)
    {
        try
        {
            return work();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SystemCallException)
        {
            throw new ArchiveException(HttpStatusCode.ServiceUnavailable, $"it can't {operation} in {root}: {Describe(e)}", e);
        }
    }

    private string Describe(Exception failure) => failure switch
    {
        UnauthorizedAccessException =>
            $"permission denied, because the server runs as user {ProcessUser.Id}: run 'chown -R {ProcessUser.Id}' on the volume's folder",
        { HResult: NoSpace } when ReadSize() is { Inodes: > 0, FreeInodes: 0 } => "the volume has no free inodes: enlarge it, or remove other programs' files",
        { HResult: NoSpace or QuotaExceeded } => "the volume is full: enlarge it, or lower the server's --size",
        { HResult: ReadOnly } => "the volume is read-only: check how it is mounted, and the kernel's log for errors of its file system",
        _ => failure.Message,
    };
}
