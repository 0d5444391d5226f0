using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Fabric.Lab;

namespace Fabric.EndToEnd.Incidents;

/// <summary>The result of a client's request.</summary>
/// <param name="Error">Null if the whole reply came.</param>
internal sealed record ClientCall(DateTimeOffset End, string? Error);

/// <summary>An application that calls a <see cref="FaultyServer"/> again and again, and keeps the results.</summary>
/// <param name="name">What <see cref="TrafficKind.LookupFirst"/> looks up.</param>
internal sealed class SteadyClient(IPEndPoint server, TrafficKind traffic, string? name = null) : IAsyncDisposable
{
    private const int PoolSize = 2;

    private static readonly TimeSpan s_timeout = TimeSpan.FromSeconds(3);

    private readonly ConcurrentQueue<ClientCall> _calls = [];
    private readonly Queue<Socket> _open = [];
    private BackgroundLoop? _loop;
    private volatile bool _leaks;

    public static TimeSpan Pause { get; } = TimeSpan.FromSeconds(0.5);

    /// <summary>Oldest first.</summary>
    public ClientCall[] Calls => [.. _calls];

    /// <summary>Whether it closes its connections as HAProxy's health checks do.</summary>
    public bool EndsWithReset { get; init; }

    /// <summary>Starts the client, or moves it to another pod between two calls.</summary>
    public async Task RunInAsync(LabNamespace at)
    {
        await DisposeAsync();
        _loop = new BackgroundLoop(Pause, () => CallAsync(at));
    }

    /// <summary>From now on it closes no connection.</summary>
    public void Leak() => _leaks = true;

    /// <returns>The error; null if there was none.</returns>
    public async Task<string?> CallAsync(LabNamespace at)
    {
        var number = _calls.Count + 1;
        var error = await LookUpAsync(at, number) ?? await RequestAsync(at, number);
        _calls.Enqueue(new ClientCall(DateTimeOffset.UtcNow, error));
        return error;
    }

    public async ValueTask DisposeAsync()
    {
        if (Interlocked.Exchange(ref _loop, null) is { } loop)
            await loop.DisposeAsync();
        while (_open.TryDequeue(out var socket))
            socket.Dispose();
    }

    public override string ToString() => string.Join("; ", Calls.GroupBy(call => call.Error ?? "success")
        .Select(calls => $"{calls.Count()} × {calls.Key} from {calls.First().End:HH:mm:ss} to {calls.Last().End:HH:mm:ss}"));

    private async Task<string?> LookUpAsync(LabNamespace at, int number)
    {
        if (traffic != TrafficKind.LookupFirst)
            return null;
        var isV6 = server.AddressFamily == AddressFamily.InterNetworkV6;
        var answer = await LabDns.AskAsync(at, DomainLab.Scripted(isV6), DnsWire.Query(name!, isV6, (ushort)number), within: s_timeout);
        return answer is null ? "no DNS answer" : DnsWire.AddressesOf(answer).Count == 0 ? "DNS error" : null;
    }

    private async Task<string?> RequestAsync(LabNamespace at, int number)
    {
        var isPool = traffic == TrafficKind.ConnectionPool;
        var isReused = isPool && _open.Count == PoolSize;
        var socket = isReused ? _open.Dequeue() : LabDns.Open(at, server.Address, traffic == TrafficKind.Udp ? SocketType.Dgram : SocketType.Stream);
        var error = await ExchangeAsync(socket, isReused, number);
        if (error is null && (isPool || _leaks))
            _open.Enqueue(socket);
        else if (error is null && EndsWithReset)
            socket.Close(timeout: 0);
        else
            socket.Dispose();
        return error;
    }

    private async Task<string?> ExchangeAsync(Socket socket, bool isConnected, int number)
    {
        using var late = new CancellationTokenSource(s_timeout);
        var reply = new byte[SizeIf(TrafficKind.LargeReplies)];
        var step = "connect";
        try
        {
            if (!isConnected)
                await socket.ConnectAsync(server, late.Token);
            step = "send";
            await socket.SendAsync(FaultyServer.Request(number, SizeIf(TrafficKind.LargeRequests), reply.Length), late.Token);
            step = "receive";
            for (var missing = reply.Length; missing > 0;)
            {
                var count = await socket.ReceiveAsync(reply, late.Token);
                if (count == 0)
                    return "closed without a reply";
                missing -= count;
            }
            return null;
        }
        catch (Exception e) when (e is OperationCanceledException or SocketException)
        {
            return $"{step}: {(e as SocketException)?.SocketErrorCode ?? SocketError.TimedOut}";
        }
    }

    private int SizeIf(TrafficKind large) => traffic == large ? FaultyServer.LargeBytes : FaultyServer.SmallBytes;
}
