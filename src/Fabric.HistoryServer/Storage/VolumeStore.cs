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

    public Task PutAsync(string key, byte[] content, CancellationToken cancellationToken) => Run($"write {key}", () =>
    {
        var path = Path.Combine(root, key);
        var folder = Path.GetDirectoryName(path)!;
        CreateFolder(folder);
        var temporaryPath = Path.Combine(folder, $"{TemporaryPrefix}{Guid.NewGuid():n}");
        try
        {
            using (var file = File.OpenHandle(temporaryPath, FileMode.CreateNew, FileAccess.Write))
            {
                RandomAccess.Write(file, content, 0);
                if (content.Length > 0)
                    RandomAccess.FlushToDisk(file);
            }
            File.Move(temporaryPath, path, overwrite: true);
        }
        finally
        {
            File.Delete(temporaryPath);
        }
        DirectoryEntries.Sync(folder);
        return true;
    });

    public Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken) =>
        Run($"read {key}", () => ReadIfExists(() => File.ReadAllBytes(Path.Combine(root, key))));

    public Task<List<StoredObject>> ListAsync(string prefix, CancellationToken cancellationToken) => Run($"list {prefix}", () =>
    {
        var name = prefix[(prefix.LastIndexOf('/') + 1)..];
        var folder = Path.TrimEndingDirectorySeparator(Path.GetFullPath(Path.Combine(root, prefix[..^name.Length])));
        var options = new EnumerationOptions { RecurseSubdirectories = true, IgnoreInaccessible = false, AttributesToSkip = 0 };
        return ReadIfExists(() => new FileSystemEnumerable<StoredObject>(folder, ToObject, options)
        {
            ShouldIncludePredicate = (ref entry) => Matches(ref entry) && !entry.IsDirectory && entry.FileName[0] != TemporaryPrefix,
            ShouldRecursePredicate = Matches,
        }.ToList()) ?? [];

        bool Matches(ref FileSystemEntry entry) => entry.Directory.Length > folder.Length || entry.FileName.StartsWith(name);

        StoredObject ToObject(ref FileSystemEntry entry) => new(Path.GetRelativePath(root, entry.ToFullPath()), entry.Length);
    });

    public Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken) => Run($"list {folder}", () =>
        ReadIfExists(() => Directory.EnumerateDirectories(Path.Combine(root, folder)).Select(path => Path.GetFileName(path)).ToList()) ?? []);

    public Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken) => Run("delete files", () =>
    {
        foreach (var path in keys.Select(key => Path.Combine(root, key)).Where(File.Exists))
            File.Delete(path);
        return true;
    });

    public Task DeleteFolderAsync(string folder, CancellationToken cancellationToken) => Run($"delete {folder}", () =>
    {
        if (Path.Combine(root, folder) is var path && Directory.Exists(path))
            Directory.Delete(path, recursive: true);
        return true;
    });

    public void Dispose()
    {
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

    private Task<T> Run<T>(string operation, Func<T> work)
    {
        try
        {
            return Task.FromResult(work());
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or SystemCallException)
        {
            return Task.FromException<T>(new ArchiveException(HttpStatusCode.ServiceUnavailable, $"it can't {operation} in {root}: {e.Message}", e));
        }
    }
}
