using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Fabric.Archive;

/// <summary>
/// An immutable file with up to an hour of a node's history: a header and compressed records, each a key and a value (docs/reference/archive-format.md).
/// </summary>
public sealed class Segment
{
    public const int MaxBytes = 64 << 20;

    /// <summary>The largest records are the states of nodes, with some tens of megabytes in the largest clusters.</summary>
    private const int MaxRecordBytes = 128 << 20;

    private const int MaxKeyBytes = 1 << 16;
    private const long MaxUnpackedBytes = 2L << 30;

    private readonly ArraySegment<byte> _body;

    private Segment(byte[] bytes, SegmentHeader header, ArraySegment<byte> body) => (Bytes, Header, _body) = (bytes, header, body);

    public byte[] Bytes { get; }

    public SegmentHeader Header { get; }

    public SegmentId Id => Header.Id;

    /// <summary>The file signature. Its last character is the format version.</summary>
    internal static ReadOnlySpan<byte> Magic => "FABRSEG1"u8;

    /// <exception cref="InvalidDataException">It is damaged, or has a newer format.</exception>
    public static Segment Parse(byte[] bytes)
    {
        var (start, end) = (Magic.Length + sizeof(int), bytes.Length - SHA256.HashSizeInBytes);
        if (end < start || !SHA256.HashData(bytes.AsSpan(0, end)).AsSpan().SequenceEqual(bytes.AsSpan(end)))
            throw new InvalidDataException("it does not match its checksum");
        if (!bytes.AsSpan().StartsWith(Magic))
            throw new InvalidDataException("it has a format that only a newer version of Fabric reads");
        var length = BinaryPrimitives.ReadInt32LittleEndian(bytes.AsSpan(Magic.Length));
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
    /// <exception cref="InvalidDataException">A record is invalid.</exception>
    public static Segment Merge(IReadOnlyList<Segment> parts)
    {
        using var writer = new SegmentWriter();
        var newer = new HashSet<string>(StringComparer.Ordinal);
        for (var i = parts.Count - 1; i >= 0; i--)
        {
            // The oldest segment is by far the largest and is read last, so its keys are not added to the set.
            foreach (var (key, value) in parts[i].Records())
            {
                if (i == 0 ? !newer.Contains(key) : newer.Add(key))
                    writer.Add(key, value);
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
        using var unpacked = new GZipStream(new MemoryStream(Bytes, _body.Offset, _body.Count), CompressionMode.Decompress);
        using var reader = new BinaryReader(new BufferedStream(unpacked));
        for (var total = 0L; ReadField(reader, MaxKeyBytes) is { Length: > 0 } key;)
        {
            var value = ReadField(reader, MaxRecordBytes);
            if ((total += key.Length + value.Length) > MaxUnpackedBytes)
                throw new InvalidDataException($"it unpacks to more than {MaxUnpackedBytes >> 30} GiB");
            yield return (Encoding.UTF8.GetString(key), value);
        }
    }

    private static byte[] ReadField(BinaryReader reader, int maxBytes)
    {
        try
        {
            var length = reader.Read7BitEncodedInt();
            var field = length >= 0 && length <= maxBytes ? new byte[length] : throw new InvalidDataException($"a record has {length} bytes");
            reader.BaseStream.ReadExactly(field);
            return field;
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException)
        {
            throw new InvalidDataException("its records can't be unpacked", e);
        }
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
