using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Fabric.Messages;

namespace Fabric.Cli;

/// <summary>Sends probes to an <see cref="EchoServer"/>.</summary>
/// <param name="timeout">How long to retry a probe with an unexpected outcome. New endpoints and policies take a moment to reach every node.</param>
internal sealed class ProbeClient(string token, TimeSpan timeout)
{
    private const string NoReply = "no reply";

    // linux/in.h and linux/in6.h. IP_PMTUDISC_PROBE sets "don't fragment", and ignores a path MTU that the kernel has learned.
    private const int IpMtuDiscover = 10, Ipv6MtuDiscover = 23, MtuDiscoverProbe = 3, IpMtu = 14, Ipv6Mtu = 24;

    /// <summary>How many sizes one round of the search for the path MTU tries at once.</summary>
    private const int SizesPerRound = 16;

    private static readonly TimeSpan s_attemptTimeout = TimeSpan.FromSeconds(2), s_retryDelay = TimeSpan.FromMilliseconds(250);

    private readonly byte[] _token = Encoding.ASCII.GetBytes(token);

    public static TimeSpan DefaultTimeout { get; } = TimeSpan.FromSeconds(10);

    public async Task<ProbeResult> RunAsync(Probe probe, CancellationToken cancellationToken)
    {
        var began = Stopwatch.GetTimestamp();
        string? error;
        // Retry while the outcome is unexpected: a TcpDenied probe succeeds, or any other probe fails.
        while ((error = await AttemptAsync(probe, cancellationToken)) is null == (probe.Kind == ProbeKind.TcpDenied)
            && Stopwatch.GetElapsedTime(began) < timeout)
            await Task.Delay(s_retryDelay, cancellationToken);
        return error is not null && probe.Kind == ProbeKind.UdpWhole
            ? new ProbeResult(error, await FindPathMtuAsync(probe, cancellationToken)) : new ProbeResult(error);
    }

    /// <returns>Null if not even a small packet gets a reply.</returns>
    private async Task<int?> FindPathMtuAsync(Probe probe, CancellationToken cancellationToken)
    {
        var (maxPassing, minFailing) = (HeaderBytes(probe) + _token.Length, probe.PacketBytes);
        if (await AttemptAsync(probe with { PacketBytes = maxPassing }, cancellationToken) is not null)
            return null;
        while (minFailing - maxPassing > 1)
        {
            var (from, step) = (maxPassing, (minFailing - maxPassing + SizesPerRound - 1) / SizesPerRound);
            int[] sizes = [.. Enumerable.Range(1, SizesPerRound).Select(i => from + i * step).Where(size => size < minFailing)];
            var errors = await Task.WhenAll(sizes.Select(size => AttemptAsync(probe with { PacketBytes = size }, cancellationToken)));
            maxPassing = sizes.Where((_, i) => errors[i] is null).DefaultIfEmpty(from).Max();
            minFailing = Math.Min(minFailing, maxPassing + step);
        }
        return maxPassing;
    }

    /// <returns>Why there was no reply, or null.</returns>
    private async Task<string?> AttemptAsync(Probe probe, CancellationToken cancellationToken)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(s_attemptTimeout);
        try
        {
            return await (probe.Kind switch
            {
                ProbeKind.Tcp when probe.IsConnectOnly => HandshakeAsync(probe, deadline.Token),
                ProbeKind.Tcp or ProbeKind.TcpDenied => ConnectAsync(probe, deadline.Token),
                ProbeKind.Dns => ResolveAsync(probe, deadline.Token),
                _ => EchoAsync(probe, deadline.Token),
            });
        }
        // libc's messages for these errors don't mention DNS.
        catch (SocketException e) when (e.SocketErrorCode is SocketError.TryAgain or SocketError.HostNotFound or SocketError.NoData)
        {
            return e.SocketErrorCode == SocketError.TryAgain ? "the DNS server does not answer" : "the DNS server does not know the name";
        }
        catch (Exception e) when (e is SocketException or IOException)
        {
            return e.GetBaseException().Message;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return NoReply;
        }
    }

    private async Task<string?> ConnectAsync(Probe probe, CancellationToken cancellationToken)
    {
        using var client = new TcpClient(probe.Address.NetFamily);
        await client.ConnectAsync(probe.Address.ToIPAddress(), probe.Port, cancellationToken);
        var reply = new byte[_token.Length];
        await client.GetStream().ReadExactlyAsync(reply, cancellationToken);
        return reply.SequenceEqual(_token) ? null : "another server replied";
    }

    private static async Task<string?> HandshakeAsync(Probe probe, CancellationToken cancellationToken)
    {
        using var client = new TcpClient();
        await client.ConnectAsync(probe.Name!, probe.Port, cancellationToken);
        return null;
    }

    private async Task<string?> EchoAsync(Probe probe, CancellationToken cancellationToken)
    {
        using var socket = new Socket(probe.Address.NetFamily, SocketType.Dgram, ProtocolType.Udp);
        if (probe.Kind == ProbeKind.UdpWhole)
        {
            var (level, option) = probe.Address.IsV6 ? (SocketOptionLevel.IPv6, Ipv6MtuDiscover) : (SocketOptionLevel.IP, IpMtuDiscover);
            socket.SetRawSocketOption((int)level, option, BitConverter.GetBytes(MtuDiscoverProbe));
        }
        await socket.ConnectAsync(probe.Address.ToIPAddress(), probe.Port, cancellationToken);
        // The kernel has learned the path MTU from the ICMP error of an earlier attempt.
        if (probe.FollowsPathMtu)
            probe = probe with { PacketBytes = Math.Min(probe.PacketBytes, PathMtuOf(socket)) };
        var message = new byte[Math.Max(_token.Length, probe.PacketBytes - HeaderBytes(probe))];
        _token.CopyTo(message, 0);
        var reply = new byte[message.Length + 1];
        var receiving = socket.ReceiveAsync(reply, cancellationToken).AsTask();
        while (!receiving.IsCompleted)
        {
            await socket.SendAsync(message, cancellationToken);
            await Task.WhenAny(receiving, Task.Delay(s_retryDelay, CancellationToken.None));
        }
        var length = await receiving;
        return reply.AsSpan(0, length).SequenceEqual(message) ? null : "the reply differs from the request";
    }

    private static async Task<string?> ResolveAsync(Probe probe, CancellationToken cancellationToken)
    {
        // getaddrinfo(3) can't be cancelled.
        var addresses = await Dns.GetHostAddressesAsync(probe.Name!, probe.Address.NetFamily, cancellationToken).WaitAsync(cancellationToken);
        return addresses.Select(IpAddress.From).Contains(probe.Address) ? null : $"the answer lacks {probe.Address}";
    }

    private static int PathMtuOf(Socket socket)
    {
        var (level, option) = socket.AddressFamily == AddressFamily.InterNetworkV6 ? (SocketOptionLevel.IPv6, Ipv6Mtu) : (SocketOptionLevel.IP, IpMtu);
        Span<byte> value = stackalloc byte[sizeof(int)];
        socket.GetRawSocketOption((int)level, option, value);
        return BitConverter.ToInt32(value);
    }

    private static int HeaderBytes(Probe probe) => (probe.Address.IsV6 ? 40 : 20) + 8;
}
