namespace Fabric.Remoting;

/// <summary>Limits the resources that other agents and unauthenticated peers can consume.</summary>
public sealed record TransportLimits
{
    /// <summary>The maximum message size. Gossip for 100 members takes about 10 kB.</summary>
    public int MaxFrameBytes { get; init; } = 1 << 20;

    /// <summary>The read limit per connection. Among 100 members, each sends about 20 frames a second. Response chunks are sent one at a time.</summary>
    public int MaxFramesPerSecond { get; init; } = 2000;

    /// <summary>The size of each connection's send queue. When it is full, Akka buffers further messages.</summary>
    public int MaxQueueBytes { get; init; } = 8 << 20;

    /// <summary>The maximum number of authenticated inbound connections. A member has one from each other member and each of its clients.</summary>
    public int MaxConnections { get; init; } = 4096;

    /// <summary>The maximum number of concurrent inbound handshakes.</summary>
    public int MaxHandshakes { get; init; } = 256;

    /// <summary>The maximum number of concurrent handshakes from one address, so that a single host can't lock the others out.</summary>
    public int MaxHandshakesPerAddress { get; init; } = 16;

    /// <summary>Applies separately to the TCP connect and to the TLS handshake.</summary>
    public TimeSpan HandshakeTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The time allowed to finish sending or receiving a frame.</summary>
    public TimeSpan FrameTimeout { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>How long a closing connection may take to flush its queue and wait for the peer to close.</summary>
    public TimeSpan CloseTimeout { get; init; } = TimeSpan.FromSeconds(1);
}
