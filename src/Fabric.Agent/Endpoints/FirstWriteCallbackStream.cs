using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>Invokes a callback before the first write, or on disposal if nothing was written.</summary>
internal sealed class FirstWriteCallbackStream(Stream inner, Action onFirstWrite) : WriteOnlyStream
{
    private bool _hasBegun;

    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        Begin();
        return inner.WriteAsync(buffer, cancellationToken);
    }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        Begin();
        inner.Write(buffer);
    }

    public override Task FlushAsync(CancellationToken cancellationToken) => inner.FlushAsync(cancellationToken);

    public override void Flush() => inner.Flush();

    public override ValueTask DisposeAsync()
    {
        Begin();
        return base.DisposeAsync();
    }

    private void Begin()
    {
        if (_hasBegun)
            return;
        _hasBegun = true;
        onFirstWrite();
    }
}
