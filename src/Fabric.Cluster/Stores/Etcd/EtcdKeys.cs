using System.Globalization;
using System.Text;
using Fabric.Messages;
using Google.Protobuf;

namespace Fabric.Cluster;

/// <summary>How one cluster's records are named in etcd (docs/journal-format.md, etcd).</summary>
/// <remarks>
/// A stream's name is percent-encoded as one piece, so that no stream's keys lie between another's. Numbers have 20 digits, so that they sort as
/// bytes in their numeric order.
/// </remarks>
internal sealed class EtcdKeys(string prefix, string cluster)
{
    private const string FirstNumber = "0";
    private const string AfterNumbers = ":"; // Follows '9' in ASCII.
    private readonly string _root = $"{prefix}/{cluster}/";

    /// <summary>The key of a stream's head: the record with its last sequence number.</summary>
    public ByteString Head(PersistenceId stream) => Bytes($"head/{Escape(stream)}");

    /// <summary>A commit's key has the number of its last event. So the first commit from N on is the one that contains event N.</summary>
    public ByteString Commit(PersistenceId stream, long lastSequenceNr) => Bytes($"commit/{Escape(stream)}/{Number(lastSequenceNr)}");

    public ByteString AllCommitsBegin => Bytes("commit/");

    /// <summary>The first key after all commits: '0' follows '/' in ASCII.</summary>
    public ByteString AllCommitsEnd => Bytes("commit0");

    /// <summary>The prefix that the keys of this stream's commits have, and no others.</summary>
    public ByteString CommitPrefix(PersistenceId stream) => Bytes($"commit/{Escape(stream)}/");

    public ByteString CommitsBegin(PersistenceId stream) => Bytes($"commit/{Escape(stream)}/{FirstNumber}");

    public ByteString CommitsEnd(PersistenceId stream) => Bytes($"commit/{Escape(stream)}/{AfterNumbers}");

    /// <param name="digest">Tells snapshots at the same number apart, so that none is ever overwritten half-way.</param>
    public ByteString SnapshotPart(PersistenceId stream, long sequenceNr, string digest, int part) =>
        Bytes($"snapshot/{Escape(stream)}/{Number(sequenceNr)}/{digest}/{part.ToString("D4", CultureInfo.InvariantCulture)}");

    public ByteString SnapshotsBegin(PersistenceId stream) => Bytes($"snapshot/{Escape(stream)}/{FirstNumber}");

    public ByteString SnapshotsAt(PersistenceId stream, long sequenceNr) => Bytes($"snapshot/{Escape(stream)}/{Number(sequenceNr)}");

    public ByteString Lease(string name) => Bytes($"lease/{name}");

    /// <summary>The first key after all leases whose names begin with the prefix.</summary>
    public ByteString LeasesEnd(string namePrefix)
    {
        // UTF-8 never contains the byte 255, so the increment can't overflow.
        var end = Encoding.UTF8.GetBytes($"{_root}lease/{namePrefix}");
        end[^1]++;
        return UnsafeByteOperations.UnsafeWrap(end);
    }

    public string LeaseName(ByteString key) => Encoding.UTF8.GetString(key.Span[Lease("").Length..]);

    private static string Escape(PersistenceId stream) => $"{Uri.EscapeDataString(stream.Kind)}/{Uri.EscapeDataString(stream.Key)}";

    private static string Number(long number) => number.ToString("D20", CultureInfo.InvariantCulture);

    private ByteString Bytes(string path) => ByteString.CopyFromUtf8(_root + path);
}
