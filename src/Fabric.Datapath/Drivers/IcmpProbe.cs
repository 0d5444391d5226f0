using System.Net.Sockets;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Drivers;

/// <summary>Pings hosts, using one socket for each IP family.</summary>
/// <remarks>Thread-safe.</remarks>
public sealed class IcmpProbe : IHostProbe, IDisposable
{
    /// <summary>Several requests, to tolerate packet loss.</summary>
    private const int Attempts = 3;

    private readonly TimeProvider _time;
    private readonly ILogger _log;
    private readonly EchoSocket? _v4;
    private readonly EchoSocket? _v6;
    private int _hasReported;

    /// <summary>Opens the sockets in the calling thread's network namespace.</summary>
    /// <param name="log">Receives one warning if sending echo requests is not permitted.</param>
    public IcmpProbe(TimeProvider time, ILogger log)
    {
        (_time, _log) = (time, log);
        (_v4, _v6) = (TryOpen(isV6: false), TryOpen(isV6: true));
    }

    public async Task<PingResult> PingAsync(IpAddress host, TimeSpan timeout, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(timeout, TimeSpan.Zero);
        if ((host.IsV6 ? _v6 : _v4) is not { } socket)
            return PingResult.Unknown;
        using var request = socket.CreateRequest(host);
        var wasSent = false;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            wasSent |= TrySend(request);
            using var answered = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var pause = Task.Delay(timeout / Attempts, _time, answered.Token);
            var first = await Task.WhenAny(request.Reply, pause);
            await answered.CancelAsync();
            cancellationToken.ThrowIfCancellationRequested();
            if (first != pause)
                return request.Reply.Result ? PingResult.Alive : PingResult.Unknown;
        }
        return wasSent ? PingResult.Silent : PingResult.Unknown;
    }

    private bool TrySend(EchoSocket.Request request)
    {
        try
        {
            request.Send();
            return true;
        }
        catch (SocketException e)
        {
            // Report a local firewall rule, which the operator must fix. A missing route is not reported.
            if (e.SocketErrorCode == SocketError.AccessDenied)
                WarnOnce($"this node's firewall blocks outgoing ICMP echo requests ({e.Message}); allow them");
            // HostUnreachable means that ARP or NDP for the target has already failed. That counts as a sent request without a reply.
            return e.SocketErrorCode == SocketError.HostUnreachable;
        }
    }

    private EchoSocket? TryOpen(bool isV6)
    {
        try
        {
            return new EchoSocket(isV6);
        }
        catch (SocketException e)
        {
            // A kernel without IPv6 has no IPv6 peers to probe, so this is not an error.
            if (e.SocketErrorCode != SocketError.AddressFamilyNotSupported)
                WarnOnce($"the agent may not send ICMP echo requests, and needs the capability NET_RAW: {e.Message}");
            return null;
        }
    }

    private void WarnOnce(string fault)
    {
        if (Interlocked.Exchange(ref _hasReported, 1) == 0)
            _log.LogWarning("other nodes can't be probed: {Reason}", fault);
    }

    public void Dispose()
    {
        _v4?.Dispose();
        _v6?.Dispose();
    }
}
