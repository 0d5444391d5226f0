using System.Buffers.Text;
using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Fabric.Actors;
using Fabric.Cluster.EtcdApi;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>An event stream's head: the etcd record with its last sequence number, last commit id and current snapshot. Never deleted.</summary>
/// <param name="Pruned">Events up to this number count as deleted, even if they are still stored.</param>
/// <param name="Previous">The number of the snapshot before <paramref name="Snapshot"/>; 0 if there is none.</param>
internal sealed record EtcdHead(
    int Format, long Last, string Commit, uint Crc32C, long Pruned = 0, EtcdSnapshotRef? Snapshot = null, long Previous = 0)
{
    public const int CurrentFormat = 1;

    public static EtcdHead Empty { get; } = new(CurrentFormat, 0, "", 0);

    public long SnapshotNr => Snapshot?.SequenceNr ?? 0;

    public StreamHead ToStreamHead(PersistenceId stream) => new(stream, Last, Last == 0 ? null : CommitId.Parse(Commit), SnapshotNr);
}

/// <summary>A head's reference to its snapshot.</summary>
/// <param name="Digest">The beginning of the content's SHA-256; part of its keys.</param>
/// <param name="Parts">The number of keys that it is split into, because etcd limits a request to 1.5 MiB.</param>
internal sealed record EtcdSnapshotRef(long SequenceNr, string Manifest, ulong Hlc, uint Crc32C, string Digest, int Parts);

/// <summary>One append. Its first event has the number <paramref name="First"/>, and the others follow.</summary>
internal sealed record EtcdCommit(string Commit, long First, EtcdStoredEvent[] Events);

/// <param name="At">The writer's wall clock, milliseconds since 1970.</param>
/// <param name="Payload">The event's JSON, byte for byte.</param>
internal sealed record EtcdStoredEvent(
    ulong Hlc,
    long At,
    string Manifest,
    uint Crc32C,
    string? Correlation,
    string? Cause,
    ImmutableArray<string>? Object,
    [property: JsonConverter(typeof(RawJsonConverter))] ReadOnlyMemory<byte> Payload);

/// <summary>Preserves embedded JSON byte for byte, because a checksum covers it.</summary>
internal sealed class RawJsonConverter : JsonConverter<ReadOnlyMemory<byte>>
{
    public override ReadOnlyMemory<byte> Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        using var document = JsonDocument.ParseValue(ref reader);
        return JsonMarshal.GetRawUtf8Value(document.RootElement).ToArray();
    }

    public override void Write(Utf8JsonWriter writer, ReadOnlyMemory<byte> value, JsonSerializerOptions options) =>
        writer.WriteRawValue(value.Span);
}

/// <summary>Converts between etcd's records and the journal's events, heads and leases, with checksums.</summary>
internal static class EtcdRecords
{
    /// <summary>1.4 MiB for an encoded commit. etcd limits a request to 1.5 MiB (--max-request-bytes), including the head and the keys.</summary>
    private const int MaxStoredBytes = 1_468_006;

    /// <exception cref="ArgumentException">A payload is not valid JSON, or the commit is too large for a request.</exception>
    public static byte[] Encode(Append append)
    {
        try
        {
            var commit = new EtcdCommit(append.CommitId.ToString(), append.ExpectedSequenceNr + 1, [.. append.Events.Select(ToStored)]);
            var bytes = JsonSerializer.SerializeToUtf8Bytes(commit, EtcdRecordJson.Default.EtcdCommit);
            return bytes.Length <= MaxStoredBytes
                ? bytes
                : throw new ArgumentException($"an append of {append.Events.Length} events to {append.Stream} takes {bytes.Length} bytes as it is "
                    + $"stored; etcd takes {MaxStoredBytes}", nameof(append));
        }
        catch (JsonException e)
        {
            throw new ArgumentException($"an event of {append.Stream} is not valid JSON: {e.Message}", nameof(append), e);
        }
    }

    /// <exception cref="JournalException">The commit is damaged.</exception>
    public static ImmutableArray<EventEnvelope> Decode(PersistenceId stream, KeyValue row)
    {
        try
        {
            var commit = JsonSerializer.Deserialize(row.Value.Span, EtcdRecordJson.Default.EtcdCommit) ?? throw new JsonException("it is null");
            var id = CommitId.Parse(commit.Commit);
            return [.. commit.Events.Select((e, i) => AppendChecks.EnsureIntact(ToEnvelope(stream, id, commit.First + i, e)))];
        }
        catch (Exception e) when (e is JsonException or FormatException or ArgumentException)
        {
            throw new JournalException($"read {stream}", $"the commit at {row.Key.ToStringUtf8()} is damaged: {e.Message}",
                isTransient: false, e);
        }
    }

    public static byte[] EncodeEmpty(CommitId commit, long first) =>
        JsonSerializer.SerializeToUtf8Bytes(new EtcdCommit(commit.ToString(), first, []), EtcdRecordJson.Default.EtcdCommit);

    public static byte[] Encode(EtcdHead head) => JsonSerializer.SerializeToUtf8Bytes(head, EtcdRecordJson.Default.EtcdHead);

    public static EtcdHead Advance(EtcdHead head, PersistenceId stream, long last, CommitId commit) => head with
    {
        Last = last,
        Commit = commit.ToString(),
        Crc32C = JournalRows.HeadChecksum(stream.Value, last, commit),
    };

    /// <exception cref="JournalException">The head is damaged, or of a newer version.</exception>
    public static EtcdHead DecodeHead(PersistenceId stream, ReadOnlySpan<byte> value)
    {
        try
        {
            var head = JsonSerializer.Deserialize(value, EtcdRecordJson.Default.EtcdHead) ?? throw new JsonException("it is null");
            if (head.Format != EtcdHead.CurrentFormat)
                throw new JsonException($"it has format {head.Format}, and this version of Fabric reads format {EtcdHead.CurrentFormat}");
            if (head.Crc32C != JournalRows.HeadChecksum(stream.Value, head.Last, CommitId.Parse(head.Commit)))
                throw new JsonException("its checksum is wrong");
            return head;
        }
        catch (Exception e) when (e is JsonException or FormatException)
        {
            throw new JournalException($"read {stream}", $"its head in etcd can't be read: {e.Message}", isTransient: false, e);
        }
    }

    /// <summary>Encodes a lease as a line with the duration in milliseconds, followed by the value.</summary>
    public static byte[] EncodeLease(ReadOnlyMemory<byte> value, TimeSpan duration) =>
        [.. Encoding.ASCII.GetBytes(FormattableString.Invariant($"{(long)duration.TotalMilliseconds}\n")), .. value.Span];

    /// <summary>Decodes a lease. A record in an unknown format has no duration, so it counts as expired at once.</summary>
    public static Lease DecodeLease(string name, KeyValue row)
    {
        var value = row.Value.Memory;
        return Utf8Parser.TryParse(value.Span, out long milliseconds, out var digits) && digits < value.Length && value.Span[digits] == (byte)'\n'
            ? new Lease(name, row.ModRevision, TimeSpan.FromMilliseconds(milliseconds), value[(digits + 1)..])
            : new Lease(name, row.ModRevision, TimeSpan.Zero, value);
    }

    private static EtcdStoredEvent ToStored(EventEnvelope e) => new(e.Hlc.Bits, e.WallTime.ToUnixTimeMilliseconds(), e.Manifest, e.Crc32C,
        e.Correlation == CorrelationId.None ? null : e.Correlation.Value,
        StoredReferences.EncodeCause(e.Causation), StoredReferences.EncodeObjectRef(e.ObjectRef), e.Payload);

    private static EventEnvelope ToEnvelope(PersistenceId stream, CommitId commit, long number, EtcdStoredEvent e) => new()
    {
        Stream = stream,
        SequenceNr = number,
        CommitId = commit,
        Hlc = new Hlc(e.Hlc),
        WallTime = DateTimeOffset.FromUnixTimeMilliseconds(e.At),
        Manifest = e.Manifest,
        Correlation = e.Correlation is { } correlation ? new CorrelationId(correlation) : CorrelationId.None,
        Causation = StoredReferences.DecodeCause(e.Cause),
        ObjectRef = StoredReferences.DecodeObjectRef(e.Object),
        Crc32C = e.Crc32C,
        Payload = e.Payload,
    };
}

[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(EtcdHead))]
[JsonSerializable(typeof(EtcdCommit))]
internal sealed partial class EtcdRecordJson : JsonSerializerContext;
