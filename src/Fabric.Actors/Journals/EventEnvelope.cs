using System.Globalization;
using Fabric.Messages;

namespace Fabric.Actors;

/// <summary>A stored event with its metadata (docs/journal-format.md).</summary>
/// <remarks>Fixed from the first release on: fields are added with a new format version, never changed.</remarks>
public sealed record EventEnvelope
{
    private const int CommitChars = 128;

    public required PersistenceId Stream { get; init; }

    /// <summary>The position in the stream, counted from 1 without gaps. Pruning does not change it.</summary>
    public required long SequenceNr { get; init; }

    public required CommitId CommitId { get; init; }

    /// <summary>The hybrid logical clock (HLC) timestamp.</summary>
    public required Hlc Hlc { get; init; }

    /// <summary>The writer's unadjusted wall-clock time.</summary>
    public required DateTimeOffset WallTime { get; init; }

    public required string Manifest { get; init; }

    public required CorrelationId Correlation { get; init; }

    public Causation? Causation { get; init; }

    public ObjectRef? ObjectRef { get; init; }

    /// <summary>CRC-32C over the fields that carry meaning; <see cref="Checksum"/> says which.</summary>
    public required uint Crc32C { get; init; }

    /// <summary>The event as UTF-8 JSON.</summary>
    public required ReadOnlyMemory<byte> Payload { get; init; }

    /// <summary>The position in a node journal across all streams, counted from 1; 0 in a journal that orders per stream only.</summary>
    public long Ordering { get; init; }

    /// <summary>The decoded event, if the reader or writer has it at hand; not stored.</summary>
    public IEvent? Event { get; init; }

    public bool IsIntact => Crc32C == Checksum();

    /// <summary>
    /// CRC-32C of stream, sequence number, commit id, HLC, wall time, manifest, correlation, causation, object reference and
    /// payload. Ordering is excluded: the journal assigns it after the writer has computed the checksum.
    /// </summary>
    public uint Checksum() => ChecksumOf(Checksums.AppendText(Crc32c.Start, Stream.Value), SequenceNr, CommitId, Hlc,
        WallTime.ToUnixTimeMilliseconds(), Manifest, Correlation.Value, Causation, ObjectRef, Payload.Span);

    /// <summary>Computes an event's checksum from its fields, without an envelope.</summary>
    /// <param name="streamChecksum">The partial checksum of the stream's name, which all its events share.</param>
    internal static uint ChecksumOf(uint streamChecksum, long sequenceNr, CommitId commitId, Hlc hlc, long wallTimeMilliseconds, string manifest,
        ReadOnlySpan<char> correlation, Causation? causation, ObjectRef? objectRef, ReadOnlySpan<byte> payload)
    {
        Span<char> commit = stackalloc char[CommitChars];
        var crc = Checksums.AppendNumber(streamChecksum, sequenceNr);
        crc = Checksums.AppendText(crc, commit.TryWrite(CultureInfo.InvariantCulture,
            $"{commitId.Writer}:{commitId.Incarnation}:{commitId.Counter}", out var n)
                ? commit[..n]
                : commitId.ToString());
        crc = Checksums.AppendNumber(crc, (long)hlc.Bits);
        crc = Checksums.AppendNumber(crc, wallTimeMilliseconds);
        crc = Checksums.AppendText(crc, manifest);
        crc = Checksums.AppendText(crc, correlation);
        crc = Checksums.AppendText(crc, causation?.ToString() ?? "");
        crc = Checksums.AppendText(crc, objectRef is { } o ? $"{o.Kind}\0{o.Namespace}\0{o.Name}\0{o.Uid}\0{o.ResourceVersion}" : "");
        return Crc32c.Finish(Crc32c.Append(crc, payload));
    }

    /// <summary>The same envelope with its checksum filled in.</summary>
    public EventEnvelope WithChecksum() => this with { Crc32C = Checksum() };
}
