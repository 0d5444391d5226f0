using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
using Fabric.FlowRecords;

namespace Fabric.Diagnosis.Agent;

/// <summary>Tries TCP handshakes, and closes each connection without sending data.</summary>
internal sealed class HandshakeProbe(ProbeSockets sockets, ConnectionWatch watch)
{
    private const int MaxHops = 16;

    private static readonly TimeSpan s_hopInterval = TimeSpan.FromMilliseconds(100), s_errorDelay = TimeSpan.FromMilliseconds(60);

    public async Task<ConnectProbe> ConnectAsync(ProbeEndpoint target, CancellationToken deadline)
    {
        var began = sockets.Time.GetTimestamp();
        var (outcome, sourcePort) = await TryAsync(target, ttl: null, deadline);
        var probe = new ConnectProbe(target.Address, target.Port, outcome, (long)sockets.Time.GetElapsedTime(began).TotalMilliseconds);
        return outcome == ProbeOutcome.Answered || await FindErrorAsync(sourcePort) is not { Kind: { } kind } error ? probe : probe with
        {
            Outcome = kind == NetworkErrorKind.IcmpPortUnreachable ? ProbeOutcome.Refused : ProbeOutcome.Unreachable,
            IcmpError = kind, IcmpSender = error.Sender,
        };
    }

    /// <summary>Sends SYNs with rising TTLs until the destination answers.</summary>
    public async Task<ImmutableArray<HopProbe>> TraceAsync(ProbeEndpoint target, CancellationToken deadline)
    {
        using var arrived = CancellationTokenSource.CreateLinkedTokenSource(deadline);
        var attempts = new List<Task<(ProbeOutcome Outcome, ushort SourcePort)>>();
        while (attempts.Count < MaxHops && !deadline.IsCancellationRequested && !attempts.Exists(HasArrived))
        {
            attempts.Add(TryAsync(target, (short)(attempts.Count + 1), arrived.Token));
            await Task.WhenAny(attempts[^1], Task.Delay(s_hopInterval, sockets.Time, deadline));
        }
        await Task.WhenAny(Task.WhenAll(attempts), Task.Delay(s_hopInterval, sockets.Time, deadline));
        await arrived.CancelAsync();
        var ports = (await Task.WhenAll(attempts)).Select(attempt => attempt.SourcePort).ToList();
        await FindErrorAsync(ports[^1]);
        return [.. ports.Select((port, index) => watch.ErrorOf(port) is { Kind: null } expired ? new HopProbe(index + 1, expired.Sender) : null)
            .OfType<HopProbe>()];

        static bool HasArrived(Task<(ProbeOutcome Outcome, ushort)> attempt) =>
            attempt is { IsCompletedSuccessfully: true, Result.Outcome: ProbeOutcome.Answered or ProbeOutcome.Refused };
    }

    /// <summary>The socket may learn of an ICMP error before the watch has read it.</summary>
    private async Task<IcmpReport?> FindErrorAsync(ushort sourcePort)
    {
        if (watch.ErrorOf(sourcePort) is null)
            await Task.Delay(s_errorDelay, sockets.Time);
        return watch.ErrorOf(sourcePort);
    }

    private async Task<(ProbeOutcome Outcome, ushort SourcePort)> TryAsync(ProbeEndpoint target, short? ttl, CancellationToken deadline)
    {
        ushort sourcePort = 0;
        try
        {
            using var socket = sockets.Open(target.Address, target.Port, ProtocolType.Tcp);
            sourcePort = (ushort)((IPEndPoint)socket.LocalEndPoint!).Port;
            if (ttl is { } hops)
                socket.Ttl = hops;
            await socket.ConnectAsync(target.Address.ToIPAddress(), target.Port, deadline);
            return (ProbeOutcome.Answered, sourcePort);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException)
        {
            return (ProbeSockets.OutcomeOf(e), sourcePort);
        }
    }
}
