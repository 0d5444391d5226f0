namespace Fabric.Remoting;

/// <summary>A connection was rejected. A retry can succeed only after the cause is fixed on the peer.</summary>
internal sealed class RefusedException(ConnectionRefusal refusal, Exception? inner = null) : Exception($"refused: {refusal}", inner)
{
    public ConnectionRefusal Refusal { get; } = refusal;
}
