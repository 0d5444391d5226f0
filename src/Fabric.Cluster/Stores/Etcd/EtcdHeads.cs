using Fabric.Cluster.EtcdApi;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Reads each stream's head (its last event and snapshot), and updates it by compare-and-set. Used on the store's event loop.</summary>
internal sealed class EtcdHeads(EtcdClient client, EtcdKeys keys)
{
    /// <summary>The limit on conflicts during one write. More than a few occur only if another writer keeps updating the head.</summary>
    public const int MaxAttempts = 16;

    private readonly Dictionary<PersistenceId, VersionedHead> _heads = [];

    public VersionedHead? Cached(PersistenceId stream) => _heads.GetValueOrDefault(stream);

    public void ClearCache() => _heads.Clear();

    /// <summary>Replaces the expected head, if it is still the stored one.</summary>
    /// <returns>Whether the write succeeded, and the current head.</returns>
    public async Task<(bool Succeeded, VersionedHead Current)> UpdateAsync(
        PersistenceId stream, VersionedHead expected, EtcdHead updated, RequestOp? extra, CancellationToken cancellationToken)
    {
        var key = keys.Head(stream);
        var put = EtcdRequests.Put(key, EtcdRecords.Encode(updated));
        _heads.Remove(stream);
        var response = await client.TxnAsync(new TxnRequest
        {
            Compare = { EtcdRequests.ModRevisionEquals(key, expected.ModRevision) },
            Success = { extra is null ? [put] : (RequestOp[])[put, extra] },
            Failure = { EtcdRequests.Get(key) },
        }, cancellationToken);
        var latest = response.Succeeded
            ? new VersionedHead(updated, response.Header.Revision)
            : Decode(stream, response.Responses[0].ResponseRange);
        _heads[stream] = latest;
        return (response.Succeeded, latest);
    }

    public async Task<VersionedHead> ReadAsync(PersistenceId stream, CancellationToken cancellationToken) =>
        _heads[stream] = Decode(stream, await client.RangeAsync(new RangeRequest { Key = keys.Head(stream) }, cancellationToken));

    public static VersionedHead Decode(PersistenceId stream, RangeResponse response) => response.Kvs is [var row, ..]
        ? new VersionedHead(EtcdRecords.DecodeHead(stream, row.Value.Span), row.ModRevision)
        : new VersionedHead(EtcdHead.Empty, 0);
}

/// <summary>A stream's head, with the etcd revision for compare-and-set.</summary>
/// <param name="ModRevision">0: there is no head yet.</param>
internal sealed record VersionedHead(EtcdHead Head, long ModRevision);
