using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Checks by ICMP echo (RFC 792, RFC 4443) whether another host is up, regardless of its agent.</summary>
/// <remarks>Probes may run concurrently. Used from the event loop; calls complete on it.</remarks>
public interface IHostProbe
{
    /// <summary>Pings a host, with retries.</summary>
    /// <param name="host">One of its addresses.</param>
    /// <param name="timeout">The total time to wait for a reply.</param>
    Task<PingResult> PingAsync(IpAddress host, TimeSpan timeout, CancellationToken cancellationToken);
}

/// <summary>The result of pinging another host.</summary>
public enum PingResult
{
    /// <summary>The probe could not be sent, for lack of permission or a route. The target's state is unknown.</summary>
    Unknown,

    /// <summary>The other host's kernel runs, and the network between the two works.</summary>
    Alive,

    /// <summary>The ping timed out: the other host is down or unreachable, or a firewall drops the echo.</summary>
    Silent,
}
