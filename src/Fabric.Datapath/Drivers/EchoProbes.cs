using System.Net.Sockets;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Sends pings of a given size from given addresses, without fragmentation. Not thread-safe.</summary>
public sealed class EchoProbes(TimeProvider time) : IDisposable
{
    private const int RequestsPerProbe = 3;

    private readonly Dictionary<IpAddress, EchoSocket> _sockets = [];

    /// <returns>Whether one of three requests was answered.</returns>
    /// <exception cref="KernelException">No request can be sent.</exception>
    public async Task<bool> ProbeAsync(IpAddress source, IpAddress target, int packetBytes, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            using var request = SocketOf(source).CreateRequest(target);
            for (var sent = 0; sent < RequestsPerProbe; sent++)
            {
                request.Send(packetBytes);
                if (await Task.WhenAny(request.Reply, Task.Delay(timeout / RequestsPerProbe, time, cancellationToken)) == request.Reply)
                    return await request.Reply;
                cancellationToken.ThrowIfCancellationRequested();
            }
            return false;
        }
        catch (SocketException e)
        {
            throw CannotSend(source, target, e);
        }
    }

    /// <summary>Sends small requests, each once, and waits for the timeout after the last.</summary>
    /// <returns>How many got no reply.</returns>
    /// <exception cref="KernelException">No request can be sent.</exception>
    public async Task<int> CountLostAsync(
        IpAddress source, IpAddress target, int count, TimeSpan interval, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var requests = new List<EchoSocket.Request>();
        try
        {
            while (requests.Count < count)
            {
                requests.Add(SocketOf(source).CreateRequest(target));
                requests[^1].Send();
                await Task.Delay(interval, time, cancellationToken);
            }
            await Task.WhenAny(Task.WhenAll(requests.Select(request => request.Reply)), Task.Delay(timeout, time, cancellationToken));
            cancellationToken.ThrowIfCancellationRequested();
            return requests.Count(request => !request.Reply.IsCompleted);
        }
        catch (SocketException e)
        {
            throw CannotSend(source, target, e);
        }
        finally
        {
            requests.ForEach(request => request.Dispose());
        }
    }

    public void Dispose()
    {
        foreach (var socket in _sockets.Values)
            socket.Dispose();
    }

    private static KernelException CannotSend(IpAddress source, IpAddress target, SocketException e) =>
        new(RejectionCode.Kernel, "probe", $"no probe can be sent from {source} to {target}: {e.Message}", isTransient: true, e);

    private EchoSocket SocketOf(IpAddress source) => _sockets.TryGetValue(source, out var socket) ? socket : _sockets[source] = new EchoSocket(source);
}
