namespace Fabric.Remoting;

/// <summary>Why this agent rejected or closed a connection.</summary>
public enum ConnectionRefusal
{
    /// <summary>The peer presented no certificate.</summary>
    NoCertificate,

    /// <summary>The peer's certificate belongs to another cluster or address, or has expired.</summary>
    ForeignCertificate,

    /// <summary>The peer does not speak TLS 1.3, or rejected this agent's certificate.</summary>
    NoHandshake,

    /// <summary>The handshake timed out.</summary>
    SlowHandshake,

    /// <summary>The limit on connections or concurrent handshakes was reached.</summary>
    TooMany,

    /// <summary>A frame's length prefix exceeds the maximum frame size.</summary>
    OversizedFrame,

    /// <summary>A frame was truncated or timed out.</summary>
    BrokenFrame,
}
