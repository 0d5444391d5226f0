using System.Buffers.Binary;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Fabric.Capture;

/// <summary>The connection between the command and one agent, after the HTTP upgrade. One task may read while another writes.</summary>
/// <remarks>A frame is one byte for its kind, its length in four bytes (little-endian), and JSON or a <see cref="PacketBatch"/>.</remarks>
internal sealed class CaptureChannel(Stream stream)
{
    /// <summary>A POST, because other agents and users with read-only access can send every GET.</summary>
    public const string Path = "/v1/capture";

    /// <summary>The value of the header Upgrade.</summary>
    public const string Protocol = "fabric-capture/1";

    private const int HeaderBytes = 5, MaxFrameBytes = 4 << 20;
    private const byte MessageKind = (byte)'M', PacketsKind = (byte)'P';

    private readonly byte[] _header = new byte[HeaderBytes];

    public Task WriteAsync<T>(T message, JsonTypeInfo<T> json, CancellationToken cancellationToken) =>
        WriteFrameAsync(MessageKind, JsonSerializer.SerializeToUtf8Bytes(message, json), cancellationToken);

    public Task WritePacketsAsync(ReadOnlyMemory<byte> batch, CancellationToken cancellationToken) => WriteFrameAsync(PacketsKind, batch, cancellationToken);

    /// <returns>Either a message or packets.</returns>
    /// <exception cref="IOException">The connection has ended, or the frame is malformed.</exception>
    public async Task<(T? Message, byte[]? Packets)> ReadAsync<T>(JsonTypeInfo<T> json, CancellationToken cancellationToken)
        where T : class
    {
        await stream.ReadExactlyAsync(_header, cancellationToken);
        var (kind, length) = (_header[0], BinaryPrimitives.ReadUInt32LittleEndian(_header.AsSpan(1)));
        if (kind is not (MessageKind or PacketsKind) || length > MaxFrameBytes)
            throw new IOException($"a frame of kind {kind} with {length} bytes is not part of {Protocol}");
        var body = new byte[length];
        await stream.ReadExactlyAsync(body, cancellationToken);
        try
        {
            return kind == PacketsKind ? (null, body) : (JsonSerializer.Deserialize(body, json) ?? throw new JsonException("it is null"), null);
        }
        catch (JsonException e)
        {
            throw new IOException($"a message is not part of {Protocol}: {e.Message}", e);
        }
    }

    private async Task WriteFrameAsync(byte kind, ReadOnlyMemory<byte> body, CancellationToken cancellationToken)
    {
        var header = new byte[HeaderBytes];
        header[0] = kind;
        BinaryPrimitives.WriteInt32LittleEndian(header.AsSpan(1), body.Length);
        await stream.WriteAsync(header, cancellationToken);
        await stream.WriteAsync(body, cancellationToken);
        await stream.FlushAsync(cancellationToken);
    }
}
