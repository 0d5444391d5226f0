using System.Net;
using Fabric.Archive;
using Fabric.HistoryServer;

namespace Fabric.Cli.Tests;

/// <summary>Fails before or after a write. That is also all that the storage sees of a server that is killed.</summary>
internal sealed class FaultyStore(IObjectStore inner) : IObjectStore
{
    /// <summary>Asked before and after each write of a segment. The index is written concurrently, which would make a seed's meaning vary.</summary>
    public Func<bool> Fails { get; set; } = () => false;

    /// <summary>Runs once, before the next read.</summary>
    public Func<Task>? BeforeGet { get; set; }

    public Task PutAsync(string key, byte[] content, CancellationToken cancellationToken) => content.Length == 0
        ? inner.PutAsync(key, content, cancellationToken)
        : WriteAsync(() => inner.PutAsync(key, content, cancellationToken));

    public async Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken)
    {
        foreach (var key in keys.Order(StringComparer.Ordinal))
            await WriteAsync(() => inner.DeleteAsync([key], cancellationToken));
    }

    public async Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken)
    {
        (var before, BeforeGet) = (BeforeGet, null);
        await (before?.Invoke() ?? Task.CompletedTask);
        return await inner.GetAsync(key, cancellationToken);
    }

    public Task<List<StoredObject>> ListAsync(string prefix, CancellationToken cancellationToken) => inner.ListAsync(prefix, cancellationToken);

    public Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken) => inner.ListFoldersAsync(folder, cancellationToken);

    public Task DeleteFolderAsync(string folder, CancellationToken cancellationToken) => inner.DeleteFolderAsync(folder, cancellationToken);

    public void Dispose() => inner.Dispose();

    private async Task WriteAsync(Func<Task> write)
    {
        if (!Fails())
        {
            await write();
            if (!Fails())
                return;
        }
        throw new ArchiveException(HttpStatusCode.ServiceUnavailable, "the test has failed the write");
    }
}
