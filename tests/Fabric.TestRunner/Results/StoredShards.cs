namespace Fabric.TestRunner;

/// <summary>The shards of a checkout, with the results that are stored for it.</summary>
/// <param name="environment">As for <see cref="ShardInputs.Hash"/>.</param>
internal sealed class StoredShards(Checkout checkout, IReadOnlyList<Part> shards, string environment, ResultStore store)
{
    private readonly Dictionary<Part, string> _hashes =
        shards.AsParallel().ToDictionary(shard => shard, shard => ShardInputs.Hash(checkout, shard, environment));

    public IReadOnlyList<ShardStatus> Status =>
        [.. shards.Select(shard => new ShardStatus(shard.Name, _hashes[shard], shard.Budget, Find(shard), shard.IsInGate, store.FindLastGreen(shard.Name)))];

    /// <summary>Null for a part that is not a whole shard.</summary>
    public PartResult? Find(Part part) => _hashes.TryGetValue(part, out var hash) ? store.Find(part.Name, hash) : null;

    /// <summary>Stores a whole shard's result, unless one of its files has changed during the run.</summary>
    /// <returns>False if a file has changed.</returns>
    public bool Save(Part part, PartResult result, Checkout now)
    {
        if (!_hashes.TryGetValue(part, out var hash))
            return true;
        if (ShardInputs.Hash(now, part, environment) != hash)
            return false;
        store.Save(part.Name, hash, result);
        return true;
    }
}
