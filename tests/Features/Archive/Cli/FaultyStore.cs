using System.Net;
using Fabric.Archive;
using Fabric.HistoryServer;

namespace Fabric.Cli.Tests;

/// <summary>Fails before or after a write. That is also all that the storage sees of a server that is killed.</summary>
internal sealed class FaultyStore(IObjectStore inner) : IObjectStore
{
    private long _readBytes;

    /// <summary>Asked before and after each write, except of the index's single entries. Those are concurrent, so a seed's meaning would vary.</summary>
    public Func<bool>? Fails { get; set; }

    /// <summary>Runs once, before the next read.</summary>
    public Func<Task>? BeforeGet { get; set; }

    /// <summary>Returns what the deletion of a folder throws, or null.</summary>
    public Func<string, Exception?> FolderDeletionFailure { get; set; } = _ => null;

    /// <summary>The size of all objects that were read, and of all names that were listed.</summary>
    public long ReadBytes => Volatile.Read(ref _readBytes);

    public Task PutAsync(string key, byte[] content, CancellationToken cancellationToken, string? obsoleteKey = null) => content.Length == 0
        ? inner.PutAsync(key, content, cancellationToken)
        : WriteAsync(() => inner.PutAsync(key, content, cancellationToken, obsoleteKey));

    /// <summary>While it may fail, it deletes the first keys one by one.</summary>
    public async Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        var (ordered, singleKeys) = (keys.Order(StringComparer.Ordinal).ToList(), Fails is null ? 0 : 30);
        foreach (var batch in ordered.Take(singleKeys).Chunk(1).Concat(ordered.Skip(singleKeys).Chunk(int.MaxValue)))
            await WriteAsync(() => inner.DeleteAsync(batch, cancellationToken));
    }

    public async Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken, MemoryBudget.Reservation? memory = null)
    {
        (var before, BeforeGet) = (BeforeGet, null);
        await (before?.Invoke() ?? Task.CompletedTask);
        var content = await inner.GetAsync(key, cancellationToken, memory);
        return Count(content, content?.Length ?? 0);
    }

    public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken) =>
        inner.ListAsync(prefix, cancellationToken).Select(found => Count(found, found.Key.Length));

    public async Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken) =>
        (await inner.ListFoldersAsync(folder, cancellationToken)).ConvertAll(name => Count(name, name.Length));

    public Task DeleteFolderAsync(string folder, CancellationToken cancellationToken) =>
        FolderDeletionFailure(folder) is { } failure ? Task.FromException(failure) : inner.DeleteFolderAsync(folder, cancellationToken);

    public StoreStatus ReadStatus() => inner.ReadStatus();

    public void Dispose() => inner.Dispose();

    private T Count<T>(T value, int bytes)
    {
        Interlocked.Add(ref _readBytes, bytes);
        return value;
    }

    private async Task WriteAsync(Func<Task> write)
    {
        if (Fails?.Invoke() != true)
        {
            await write();
            if (Fails?.Invoke() != true)
                return;
        }
        throw new ArchiveException(HttpStatusCode.ServiceUnavailable, "the test has failed the write");
    }
}
