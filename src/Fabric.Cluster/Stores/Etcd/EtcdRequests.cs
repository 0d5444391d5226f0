using Fabric.Cluster.EtcdApi;
using Google.Protobuf;

namespace Fabric.Cluster;

/// <summary>Builds the operations and comparisons of etcd transactions.</summary>
internal static class EtcdRequests
{
    public static RequestOp Get(ByteString key) => new() { RequestRange = new RangeRequest { Key = key } };

    /// <param name="value">Not copied, so it must not be modified afterwards.</param>
    public static RequestOp Put(ByteString key, ReadOnlyMemory<byte> value) =>
        new() { RequestPut = new PutRequest { Key = key, Value = UnsafeByteOperations.UnsafeWrap(value) } };

    /// <param name="end">The exclusive end of the range; null deletes a single key.</param>
    public static RequestOp Delete(ByteString key, ByteString? end = null) =>
        new() { RequestDeleteRange = new DeleteRangeRequest { Key = key, RangeEnd = end ?? ByteString.Empty } };

    /// <summary>The key's mod revision must be this; 0: there must be no such key.</summary>
    public static Compare ModRevisionEquals(ByteString key, long modRevision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Mod, ModRevision = modRevision };
}
