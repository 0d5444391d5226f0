namespace Fabric.Linux.Conntrack;

/// <summary>A connection as the kernel reports it in a conntrack event or dump.</summary>
/// <param name="Id">Distinguishes a connection from an earlier one with the same addresses and ports.</param>
/// <param name="IsEstablished">True for an established TCP or SCTP connection.</param>
/// <param name="Sent">The counters of the original direction. Zero without <c>nf_conntrack_acct</c>, and in a NEW event.</param>
public readonly record struct ConntrackReport(
    ConntrackEntry Entry, uint Id, uint Mark, bool IsEstablished, ConntrackCounters Sent, ConntrackCounters Replied)
{
    /// <summary>Whether the target has answered. A reset in answer to a SYN does not count.</summary>
    public bool HasReply { get; init; }

    /// <summary>For TCP and SCTP, whether the handshake was completed.</summary>
    public bool IsAssured { get; init; }

    /// <summary>For TCP, whether the target has accepted, and the source has not acknowledged that (SYN_RECV).</summary>
    public bool IsHalfOpen { get; init; }
}

/// <summary>The totals of one direction. Bytes include the IP header.</summary>
public readonly record struct ConntrackCounters(long Packets, long Bytes);
