namespace Fabric.Remoting;

/// <summary>A connection was rejected or closed because of its handshake, an oversized frame or a limit.</summary>
internal sealed class RefusedException(ConnectionRefusal refusal, Exception? inner = null) : Exception($"refused: {Describe(refusal)}", inner)
{
    public ConnectionRefusal Refusal { get; } = refusal;

    private static string Describe(ConnectionRefusal reason) => reason switch
    {
        ConnectionRefusal.NoCertificate => "the peer presented no certificate",
        ConnectionRefusal.ForeignCertificate => "the peer's certificate belongs to another cluster or address, or has expired",
        ConnectionRefusal.NoHandshake => "the TLS handshake failed",
        ConnectionRefusal.SlowHandshake => "the TLS handshake timed out",
        ConnectionRefusal.TooMany => "this agent has too many connections",
        ConnectionRefusal.OversizedFrame => "a frame exceeds the size limit",
        ConnectionRefusal.BrokenFrame => "a frame was truncated or timed out",
        _ => reason.ToString(),
    };
}
