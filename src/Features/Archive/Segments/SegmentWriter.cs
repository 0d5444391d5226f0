using System.Buffers.Binary;
using System.IO.Compression;
using System.Security.Cryptography;
using System.Text.Json;

namespace Fabric.Archive;

/// <summary>Builds a <see cref="Segment"/>, compressing records as they are added.</summary>
public sealed class SegmentWriter : IDisposable
{
    private readonly MemoryStream _body = new(), _value = new();
    private readonly BufferedStream _packer;
    private readonly BinaryWriter _records, _fields;

    public SegmentWriter()
    {
        _packer = new BufferedStream(new GZipStream(_body, CompressionLevel.Optimal, leaveOpen: true));
        (_records, _fields) = (new BinaryWriter(_packer), new BinaryWriter(_value));
    }

    /// <summary>The size of the records that have been compressed so far.</summary>
    internal long PackedBytes => _body.Length;

    public void Add(string key, ReadOnlySpan<byte> value)
    {
        _records.Write(key);
        _records.Write7BitEncodedInt(value.Length);
        _records.Write(value);
    }

    public void Add(string key, Action<BinaryWriter> writeValue)
    {
        _value.SetLength(0);
        writeValue(_fields);
        Add(key, _value.GetBuffer().AsSpan(0, (int)_value.Length));
    }

    public Segment Finish(SegmentHeader header)
    {
        // An empty key ends the records.
        _records.Write("");
        _records.Dispose();
        var json = JsonSerializer.SerializeToUtf8Bytes(header, ArchiveJson.Default.SegmentHeader);
        byte[] bytes = [.. Segment.Magic, 0, 0, 0, 0, .. json, .. _body.GetBuffer().AsSpan(0, (int)_body.Length), .. new byte[SHA256.HashSizeInBytes]];
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(Segment.Magic.Length), json.Length);
        SHA256.HashData(bytes.AsSpan(..^SHA256.HashSizeInBytes), bytes.AsSpan(^SHA256.HashSizeInBytes..));
        return Segment.Parse(bytes);
    }

    public void Dispose()
    {
        _records.Dispose();
        _fields.Dispose();
    }

    /// <summary>Copies the reader's current record.</summary>
    internal void Add(RecordReader source)
    {
        _records.Write(source.Key);
        _records.Write7BitEncodedInt(source.ValueBytes);
        source.CopyValueTo(_packer);
    }
}
