using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text.Json;

namespace Fabric.Archive;

/// <summary>
/// An immutable file with up to an hour of a node's history: a header and compressed records, each a key and a value (docs/reference/archive-format.md).
/// </summary>
public sealed class Segment
{
    public const int MaxBytes = 64 << 20;

    /// <summary>Enough for the terms of 50,000 pods in an hour. Parsing takes several times the header's size.</summary>
    public const int MaxUploadedHeaderBytes = 4 << 20;

    /// <summary>The memory for the keys of a merge, which is enough for 100,000 new records.</summary>
    private const int MaxMergedKeyBytes = 16 << 20, KeyOverheadBytes = 64;

    private readonly ArraySegment<byte> _body;

    private Segment(byte[] bytes, SegmentHeader header, ArraySegment<byte> body) => (Bytes, Header, _body) = (bytes, header, body);

    public byte[] Bytes { get; }

    public SegmentHeader Header { get; }

    public SegmentId Id => Header.Id;

    /// <summary>The file signature. Its last character is the format version.</summary>
    internal static ReadOnlySpan<byte> Magic => "FABRSEG1"u8;

    /// <exception cref="InvalidDataException">It is damaged, or has a newer format.</exception>
    public static Segment Parse(byte[] bytes, int maxHeaderBytes = MaxBytes)
    {
        var (start, end) = (Magic.Length + sizeof(int), bytes.Length - SHA256.HashSizeInBytes);
        if (end < start || !SHA256.HashData(bytes.AsSpan(0, end)).AsSpan().SequenceEqual(bytes.AsSpan(end)))
            throw new InvalidDataException("it does not match its checksum");
        if (!bytes.AsSpan().StartsWith(Magic))
            throw new InvalidDataException("it has a format that only a newer version of Fabric reads");
        var length = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(Magic.Length));
        if (length > maxHeaderBytes)
            throw new InvalidDataException($"its header has more than {maxHeaderBytes >> 20} MiB");
        return length >= 0 && length <= end - start && ParseHeader(bytes.AsSpan(start, length)) is { Id.IsValid: true } header
            && header.InitialTerms.Concat(header.AddedTerms).All(IndexTerms.IsValid) && header.Journals.All(position => position is not null)
            ? new Segment(bytes, header, new ArraySegment<byte>(bytes, start + length, end - start - length))
            : throw new InvalidDataException("its header is invalid");
    }

    /// <summary>Parses what is stored under a segment's key.</summary>
    /// <returns>Null if it can't be used.</returns>
    public static Segment? TryParse(SegmentId id, byte[] bytes, out string? problem)
    {
        try
        {
            var segment = Parse(bytes);
            problem = segment.Id == id ? null : "it has another segment's content";
            return problem is null ? segment : null;
        }
        catch (InvalidDataException e)
        {
            problem = e.Message;
            return null;
        }
    }

    /// <summary>Joins consecutive segments of one hour, oldest first. Of records with the same key, the newest stays.</summary>
    /// <remarks>Its memory does not depend on how far the records unpack.</remarks>
    /// <returns>Null if they have too many or too large records for one merge.</returns>
    /// <exception cref="InvalidDataException">A record is invalid.</exception>
    public static Segment? TryMerge(IReadOnlyList<Segment> parts)
    {
        using var writer = new SegmentWriter();
        var (newer, keyBytes, unpackedBytes) = (new HashSet<string>(StringComparer.Ordinal), 0L, 0L);
        for (var i = parts.Count - 1; i >= 0; i--)
        {
            using var records = new RecordReader(parts[i]._body);
            while (records.MoveNext())
            {
                // The oldest segment is by far the largest and is read last, so its keys are not added to the set.
                if (i == 0 ? newer.Contains(records.Key) : !newer.Add(records.Key))
                    continue;
                keyBytes += i == 0 ? 0 : KeyOverheadBytes + sizeof(char) * records.Key.Length;
                unpackedBytes += records.RecordBytes;
                if (keyBytes > MaxMergedKeyBytes || unpackedBytes > RecordReader.MaxUnpackedBytes || writer.PackedBytes > MaxBytes / 2)
                    return null;
                writer.Add(records);
            }
        }
        return writer.Finish(parts[^1].Header with
        {
            Id = parts[0].Id with { To = parts[^1].Id.To },
            Journals = [.. parts.Reverse().SelectMany(part => part.Header.Journals).DistinctBy(position => position.File)],
            HasFlowRecords = parts.Any(part => part.Header.HasFlowRecords),
            InitialTerms = parts[0].Header.InitialTerms,
            AddedTerms = [.. parts.SelectMany(part => part.Header.AddedTerms).Distinct()],
            Unreadable = [.. parts.SelectMany(part => part.Header.Unreadable).Distinct()],
        });
    }

    /// <summary>The records, in no particular order.</summary>
    /// <exception cref="InvalidDataException">A record is invalid.</exception>
    public IEnumerable<(string Key, byte[] Value)> Records()
    {
        using var records = new RecordReader(_body);
        while (records.MoveNext())
            yield return (records.Key, records.ReadValue());
    }

    private static SegmentHeader? ParseHeader(ReadOnlySpan<byte> json)
    {
        try
        {
            return JsonSerializer.Deserialize(json, ArchiveJson.Default.SegmentHeader);
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"its header is invalid: {e.Message}", e);
        }
    }
}
