using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.Contracts;

public sealed class MemoryCheckpoints : ICheckpointStore
{
    private readonly Dictionary<PersistenceId, Func<byte[]>> _saved = [];

    public byte[]? Read(PersistenceId stream) => _saved.GetValueOrDefault(stream)?.Invoke();

    /// <summary>Encodes only at a read, which saves simulations most of the work.</summary>
    public Task<int?> WriteAsync(PersistenceId stream, Func<byte[]> encode)
    {
        _saved[stream] = encode;
        return Task.FromResult<int?>(0);
    }

    public void Delete(PersistenceId stream) => _saved.Remove(stream);
}
