using System.Collections.Immutable;
using System.Net.Sockets;
using Fabric.Datapath.Drivers;
using Fabric.Linux.Route;
using Fabric.Messages;

namespace Fabric.Routing.Agent;

/// <inheritdoc cref="IDirectNetwork"/>
public sealed class LinuxDirectNetwork(TimeProvider time) : IDirectNetwork, IDisposable
{
    private const int RequestsPerProbe = 3;

    private readonly Dictionary<IpAddress, EchoSocket> _sockets = [];

    public Task<ImmutableHashSet<Cidr>> FindNeighborsAsync(ImmutableArray<TunnelEvent.TunnelOpened> peers, CancellationToken cancellationToken) =>
        KernelCall.RunAsync("read the routes to peers", () =>
        {
            using var host = RouteNetlink.Open();
            var subnets = new ConnectedSubnets(host);
            return peers.SelectMany(peer => peer.PodCidrs.Where(cidr => subnets.NextHopTo(peer, cidr.IsV6) is not null)).ToImmutableHashSet();
        }, cancellationToken);

    public async Task<bool> ProbeAsync(IpAddress source, IpAddress target, int packetBytes, TimeSpan timeout, CancellationToken cancellationToken)
    {
        try
        {
            if (!_sockets.TryGetValue(source, out var socket))
                _sockets[source] = socket = new EchoSocket(source);
            using var question = socket.Ask(target);
            for (var sent = 0; sent < RequestsPerProbe; sent++)
            {
                question.Send(packetBytes);
                if (await Task.WhenAny(question.Answered, Task.Delay(timeout / RequestsPerProbe, time, cancellationToken)) == question.Answered)
                    return await question.Answered;
                cancellationToken.ThrowIfCancellationRequested();
            }
            return false;
        }
        catch (SocketException e)
        {
            throw new KernelException(RejectionCode.Kernel, "probe", $"no probe can be sent from {source} to {target}: {e.Message}", isTransient: true, e);
        }
    }

    public void Dispose()
    {
        foreach (var socket in _sockets.Values)
            socket.Dispose();
    }
}
