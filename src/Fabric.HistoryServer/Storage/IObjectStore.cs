namespace Fabric.HistoryServer;

/// <summary>Stores whole objects by key. Keys have folders, separated by slashes. Thread-safe.</summary>
/// <remarks>Every method throws <see cref="Archive.ArchiveException"/> if the storage fails. A list has every object whose write has completed.</remarks>
internal interface IObjectStore : IDisposable
{
    /// <summary>Writes atomically and durably.</summary>
    Task PutAsync(string key, byte[] content, CancellationToken cancellationToken);

    /// <returns>Null if there is no such object.</returns>
    Task<byte[]?> GetAsync(string key, CancellationToken cancellationToken);

    /// <summary>The objects whose keys begin with a prefix, in no particular order.</summary>
    Task<List<StoredObject>> ListAsync(string prefix, CancellationToken cancellationToken);

    /// <summary>The names of a folder's subfolders. It may include empty ones.</summary>
    /// <param name="folder">Ends with a slash.</param>
    Task<List<string>> ListFoldersAsync(string folder, CancellationToken cancellationToken);

    /// <summary>Objects that don't exist are ignored.</summary>
    Task DeleteAsync(IEnumerable<string> keys, CancellationToken cancellationToken);

    /// <param name="folder">Ends with a slash.</param>
    Task DeleteFolderAsync(string folder, CancellationToken cancellationToken);
}

internal sealed record StoredObject(string Key, long SizeBytes);
