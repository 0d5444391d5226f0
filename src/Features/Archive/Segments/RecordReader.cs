using System.Buffers;
using System.IO.Compression;
using System.Text;

namespace Fabric.Archive;

/// <summary>Unpacks a segment's records one by one. Every method throws <see cref="InvalidDataException"/> if a record is invalid.</summary>
internal sealed class RecordReader(ArraySegment<byte> body) : IDisposable
{
    public const long MaxUnpackedBytes = 2L << 30;

    /// <summary>The largest records are the states of nodes, with some tens of megabytes in the largest clusters.</summary>
    private const int MaxValueBytes = 128 << 20;

    private const int MaxKeyBytes = 1 << 16, ChunkBytes = 1 << 16;

    private readonly BinaryReader _reader =
        new(new BufferedStream(new GZipStream(new MemoryStream(body.Array!, body.Offset, body.Count), CompressionMode.Decompress)));

    private long _unpackedBytes;
    private bool _hasUnreadValue;

    public string Key { get; private set; } = "";

    public int ValueBytes { get; private set; }

    /// <summary>The size of the key and the value.</summary>
    public int RecordBytes { get; private set; }

    /// <summary>Reads the next key. It skips a value that was not read.</summary>
    public bool MoveNext()
    {
        if (_hasUnreadValue)
            CopyValueTo(Stream.Null);
        var key = new byte[ReadLength(MaxKeyBytes)];
        if (key.Length == 0)
            return false;
        Fill(key);
        (Key, ValueBytes, _hasUnreadValue) = (Encoding.UTF8.GetString(key), ReadLength(MaxValueBytes), true);
        RecordBytes = key.Length + ValueBytes;
        _unpackedBytes += RecordBytes;
        return _unpackedBytes <= MaxUnpackedBytes ? true : throw new InvalidDataException($"it unpacks to more than {MaxUnpackedBytes >> 30} GiB");
    }

    public byte[] ReadValue()
    {
        var value = new byte[ValueBytes];
        Fill(value);
        _hasUnreadValue = false;
        return value;
    }

    public void CopyValueTo(Stream destination)
    {
        using var buffer = MemoryPool<byte>.Shared.Rent(ChunkBytes);
        for (var left = ValueBytes; left > 0; left -= ChunkBytes)
        {
            var chunk = buffer.Memory.Span[..Math.Min(left, ChunkBytes)];
            Fill(chunk);
            destination.Write(chunk);
        }
        _hasUnreadValue = false;
    }

    public void Dispose() => _reader.Dispose();

    private static InvalidDataException Truncated(Exception? cause = null) => new("its records can't be unpacked", cause);

    private void Fill(Span<byte> field)
    {
        if (_reader.BaseStream.ReadAtLeast(field, field.Length, throwOnEndOfStream: false) < field.Length)
            throw Truncated();
    }

    private int ReadLength(int maxBytes)
    {
        try
        {
            var length = _reader.Read7BitEncodedInt();
            return length >= 0 && length <= maxBytes ? length : throw new InvalidDataException($"a record has {length} bytes");
        }
        catch (Exception e) when (e is EndOfStreamException or FormatException)
        {
            throw Truncated(e);
        }
    }
}
