using System.Collections.Immutable;

namespace Fabric.HistoryServer;

/// <summary>Stores whole objects by key. Keys have folders, separated by slashes. Thread-safe.</summary>
/// <remarks>Every method throws <see cref="Archive.ArchiveException"/> if the storage fails. A list has every object whose write has completed.</remarks>
internal interface IObjectStore : IDisposable
{
    /// <summary>Writes atomically and durably.</summary>
    /// <param name="obsoleteKey">An empty object that the caller will delete next. A volume that has no free inode takes this one's.</param>
    Task PutAsync(string key, byte[] content, CancellationToken cancellationToken, string? obsoleteKey = null);

    /// <param name="memory">Is resized to the object's size before the object is read.</param>
    /// <returns>Null if there is no such object.</returns>
    Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken, MemoryBudget.Reservation? memory = null);

    /// <summary>The objects whose keys begin with a prefix, folder by folder. The caller may delete them meanwhile.</summary>
    IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken);

    /// <summary>The names of a folder's subfolders. It may include empty ones.</summary>
    /// <param name="folder">Ends with a slash.</param>
    Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken);

    /// <summary>Objects that don't exist are ignored.</summary>
    Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken);

    /// <param name="folder">Ends with a slash.</param>
    Task DeleteFolderAsync(string folder, CancellationToken cancellationToken);

    /// <summary>Never fails, and sends no request.</summary>
    StoreStatus ReadStatus();
}

internal sealed record StoredObject(string Key, long SizeBytes);

/// <param name="CapacityBytes">Null if the storage has no known limit. Likewise <paramref name="CapacityInodes"/>.</param>
/// <param name="IsVersioned">Whether deleted objects are kept as versions, as far as earlier writes have shown.</param>
internal sealed record StoreStatus(long? CapacityBytes = null, long? CapacityInodes = null, bool IsVersioned = false)
{
    /// <summary>The number of S3 requests so far, by operation.</summary>
    public ImmutableArray<KeyValuePair<string, long>> Requests { get; init; } = [];
}
