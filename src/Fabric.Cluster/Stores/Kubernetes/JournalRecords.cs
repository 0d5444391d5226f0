using System.Collections.Immutable;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>Converts between Kubernetes custom resources and a stream's events and head (the record of its last commit and snapshot), with checksums.</summary>
/// <remarks>
/// The API server re-serializes all JSON. So an event's JSON is stored as text in a string, which comes back byte for byte and is readable in kubectl.
/// Where that is impossible, it is stored in base64.
/// </remarks>
internal static class JournalRecords
{
    // Even if each byte is escaped to six characters, this is far below etcd's request limit.
    private const int AlwaysTextBytes = 64 << 10;

    public static JournalSpec Empty(string cluster, PersistenceId stream) =>
        new(JournalSpec.CurrentFormat, cluster, stream.Value, 0, "", 0, 0, null, null, [], [], 0, 0);

    public static StreamHead ToStreamHead(PersistenceId stream, JournalSpec head) =>
        new(stream, head.Last, head.Last == 0 ? null : CommitId.Parse(head.Commit), head.SnapshotNr);

    public static StoredCommit ToStored(Append append) =>
        new(append.CommitId.ToString(), append.ExpectedSequenceNr + 1, [.. append.Events.Select(ToStored)]);

    public static JournalSpec Advance(JournalSpec head, PersistenceId stream, long last, CommitId commit) => head with
    {
        Last = last,
        Commit = commit.ToString(),
        Crc32C = JournalRows.HeadChecksum(stream.Value, last, commit),
    };

    /// <exception cref="JournalException">The journal is damaged, another stream's, or of a newer version.</exception>
    public static JournalSpec Validate(PersistenceId stream, string cluster, JournalObject journal)
    {
        try
        {
            var head = journal.Spec ?? throw new FormatException("it has no spec");
            if (head.Format != JournalSpec.CurrentFormat)
            {
                throw new FormatException(
                    $"it has format {head.Format}, and this version of Fabric reads format {JournalSpec.CurrentFormat}");
            }
            if (head.Stream != stream.Value || head.Cluster != cluster)
                throw new FormatException($"it is stream {head.Stream} of cluster {head.Cluster}");
            if (head.Last > 0 && head.Crc32C != JournalRows.HeadChecksum(stream.Value, head.Last, CommitId.Parse(head.Commit)))
                throw new FormatException("its checksum is wrong");
            return head with
            {
                Segments = head.Segments.IsDefault ? [] : head.Segments,
                Tail = head.Tail.IsDefault ? [] : head.Tail,
            };
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            throw new JournalException(
                $"read {stream}", $"the journal {journal.Metadata.Name} can't be read: {e.Message}", isTransient: false, e);
        }
    }

    /// <summary>The commits' events from a number on.</summary>
    /// <exception cref="JournalException">One is damaged.</exception>
    public static ImmutableArray<EventEnvelope> DecodeEvents(PersistenceId stream, ImmutableArray<StoredCommit> commits, long from)
    {
        try
        {
            var events = ImmutableArray.CreateBuilder<EventEnvelope>();
            foreach (var commit in commits.IsDefault ? [] : commits)
            {
                var id = CommitId.Parse(commit.Commit);
                for (var i = (int)Math.Max(0, from - commit.First); i < commit.Events.Length; i++)
                    events.Add(AppendChecks.EnsureIntact(ToEnvelope(stream, id, commit.First + i, commit.Events[i])));
            }
            return events.ToImmutable();
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            throw new JournalException($"read {stream}", $"a commit is damaged: {e.Message}", isTransient: false, e);
        }
    }

    /// <summary>Encodes bytes as readable text. Uses base64 if they are not UTF-8, or if they are large and base64 is shorter.</summary>
    public static (string? Text, string? Base64) EncodePayload(ReadOnlySpan<byte> bytes) =>
        Utf8.IsValid(bytes) && (bytes.Length <= AlwaysTextBytes || EscapedBytes(bytes) <= (bytes.Length + 2L) / 3 * 4)
            ? (Encoding.UTF8.GetString(bytes), null)
            : (null, Convert.ToBase64String(bytes));

    public static byte[] DecodePayload(string? text, string? base64) =>
        base64 is not null
            ? Convert.FromBase64String(base64)
            : Encoding.UTF8.GetBytes(text ?? throw new FormatException("it has no content"));

    /// <summary>A commit's size as the API server serializes it.</summary>
    public static int StoredBytes(StoredCommit commit)
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(commit, KubernetesJournalJson.Relaxed.StoredCommit);
        var size = json.Length + 1;
        foreach (var b in json)
            size += GoEscapeOverhead(b);
        return size;
    }

    private static long EscapedBytes(ReadOnlySpan<byte> bytes)
    {
        long size = 0;
        foreach (var b in bytes)
        {
            var length = b switch
            {
                (byte)'"' or (byte)'\\' or (byte)'\n' or (byte)'\r' or (byte)'\t' => 2,
                < (byte)' ' => 6,
                _ => 1,
            };
            size += length + GoEscapeOverhead(b);
        }
        return size;
    }

    // Go's encoding/json escapes these (HTMLEscape) to six characters; U+2028 and U+2029 begin with E2.
    private static int GoEscapeOverhead(byte b) => b is (byte)'<' or (byte)'>' or (byte)'&' ? 5 : b == 0xE2 ? 3 : 0;

    private static StoredEvent ToStored(EventEnvelope e)
    {
        var (text, base64) = EncodePayload(e.Payload.Span);
        return new StoredEvent(e.Hlc.ToString(), e.WallTime.ToUnixTimeMilliseconds(), e.Manifest, e.Crc32C,
            e.Correlation == CorrelationId.None ? null : e.Correlation.Value,
            StoredReferences.EncodeCause(e.Causation), StoredReferences.EncodeObjectRef(e.ObjectRef), text, base64);
    }

    private static EventEnvelope ToEnvelope(PersistenceId stream, CommitId commit, long number, StoredEvent e) => new()
    {
        Stream = stream,
        SequenceNr = number,
        CommitId = commit,
        Hlc = Hlc.Parse(e.Hlc),
        WallTime = DateTimeOffset.FromUnixTimeMilliseconds(e.At),
        Manifest = e.Manifest,
        Correlation = e.Correlation is { } correlation ? new CorrelationId(correlation) : CorrelationId.None,
        Causation = StoredReferences.DecodeCause(e.Cause),
        ObjectRef = StoredReferences.DecodeObjectRef(e.Object),
        Crc32C = e.Crc32C,
        Payload = DecodePayload(e.Json, e.Base64),
    };
}
