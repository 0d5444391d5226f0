using System.Net;

namespace Fabric.Linux.Sockets;

/// <summary>A TCP socket as sock_diag(7) reports it. IPv4-mapped addresses are given as IPv4 addresses.</summary>
/// <param name="Cookie">Identifies the socket for its whole life.</param>
/// <param name="ReceiveQueue">The bytes that the application has not read. For a listening socket, the connections that it has not accepted.</param>
/// <param name="SendQueue">The bytes that the peer has not acknowledged. For a listening socket, its backlog.</param>
/// <param name="Info">All zero in the state TIME_WAIT, and for a closed socket in FIN_WAIT2.</param>
public readonly record struct TcpSocket(
    IPEndPoint Local, IPEndPoint Remote, TcpState State, ulong Cookie, uint ReceiveQueue, uint SendQueue, TcpInfo Info);

/// <summary>The states of net/tcp_states.h.</summary>
public enum TcpState
{
    /// <summary>No state.</summary>
    None,

    /// <summary>Open in both directions.</summary>
    Established,

    /// <summary>Waits for the answer to its SYN.</summary>
    SynSent,

    /// <summary>Has answered a SYN.</summary>
    SynReceived,

    /// <summary>Was closed, and its FIN is not acknowledged.</summary>
    FinWait1,

    /// <summary>Was closed, and waits for the peer's FIN.</summary>
    FinWait2,

    /// <summary>Has ended, and was closed before its peer.</summary>
    TimeWait,

    /// <summary>Has ended.</summary>
    Closed,

    /// <summary>The peer has closed it.</summary>
    CloseWait,

    /// <summary>Was closed after its peer, and its FIN is not acknowledged.</summary>
    LastAck,

    /// <summary>Accepts connections.</summary>
    Listen,

    /// <summary>Both ends have closed it at the same time.</summary>
    Closing,
}
