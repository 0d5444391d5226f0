using System.Collections.Immutable;
using System.Text;

namespace Fabric.Kubernetes;

/// <summary>An HTTP/1.1 connection that adds headers to each request, every value on a line of its own.</summary>
/// <remarks>
/// HttpClient joins the values of a header with commas, and the API server would take two impersonated groups for one name. The client does not
/// pipeline, so each request begins a write with its request line. No body is mistaken for that, because Fabric's JSON has no carriage returns.
/// </remarks>
internal sealed class RepeatedHeaderStream(Stream inner, ImmutableArray<(string Name, string Value)> headers) : Stream
{
    private readonly byte[] _lines = Encoding.UTF8.GetBytes(string.Concat(headers.Select(header => $"{header.Name}: {header.Value}\r\n")));

    public override bool CanRead => true;

    public override bool CanWrite => true;

    public override bool CanSeek => false;

    public override long Length => throw new NotSupportedException();

    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    public override int Read(byte[] buffer, int offset, int count) => inner.Read(buffer, offset, count);

    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => inner.ReadAsync(buffer, cancellationToken);

    public override void Write(byte[] buffer, int offset, int count) => inner.Write(WithHeaders(buffer.AsMemory(offset, count)).Span);

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(WithHeaders(buffer), cancellationToken);

    public override void Flush() => inner.Flush();

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    public override void SetLength(long value) => throw new NotSupportedException();

    protected override void Dispose(bool disposing)
    {
        if (disposing)
            inner.Dispose();
        base.Dispose(disposing);
    }

    private ReadOnlyMemory<byte> WithHeaders(ReadOnlyMemory<byte> buffer)
    {
        var line = buffer.Span[..(buffer.Span.IndexOf((byte)'\n') + 1)];
        return line.EndsWith(" HTTP/1.1\r\n"u8) ? (byte[])[.. line, .. _lines, .. buffer.Span[line.Length..]] : buffer;
    }
}
