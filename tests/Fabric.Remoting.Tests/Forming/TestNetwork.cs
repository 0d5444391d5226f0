using System.Net;
using System.Net.Sockets;

namespace Fabric.Remoting.Tests;

/// <summary>The connections between agents, which it opens for them and can cut.</summary>
internal sealed class TestNetwork
{
    private readonly Lock _gate = new();
    private readonly List<(int From, int To, Stream Stream)> _open = [];
    private Func<int, int, bool> _isCut = (_, _) => false;

    /// <param name="from">The calling agent's own port.</param>
    public async ValueTask<Stream> DialAsync(int from, IPEndPoint to, CancellationToken cancellationToken)
    {
        ThrowIfCut(from, to.Port);
        var stream = await TlsTransportSetup.DialAsync(to, cancellationToken);
        lock (_gate)
            _open.Add((from, to.Port, stream));
        // Whoever cuts has seen it in the list, or is seen here.
        try
        {
            ThrowIfCut(from, to.Port);
        }
        catch (SocketException)
        {
            await stream.DisposeAsync();
            throw;
        }
        return stream;
    }

    /// <summary>These ports and all others no longer reach each other.</summary>
    public void Cut(params int[] island) => Block((from, to) => island.Contains(from) != island.Contains(to));

    /// <summary>Ends and refuses the connections from one port to another that match.</summary>
    public void Block(Func<int, int, bool> isCut)
    {
        lock (_gate)
        {
            _isCut = isCut;
            foreach (var (_, _, stream) in _open.Where(c => isCut(c.From, c.To)))
                stream.Dispose();
        }
    }

    public void Heal() => Cut();

    /// <summary>To how many agents one has ever connected.</summary>
    public int DialedBy(int port)
    {
        lock (_gate)
            return _open.Where(c => c.From == port).DistinctBy(c => c.To).Count();
    }

    /// <summary>Ends all connections of one agent, as the kernel does when its process has died.</summary>
    public void Drop(int port)
    {
        lock (_gate)
        {
            foreach (var (_, _, stream) in _open.Where(c => c.From == port || c.To == port))
                stream.Dispose();
        }
    }

    private void ThrowIfCut(int from, int to)
    {
        lock (_gate)
        {
            if (_isCut(from, to))
                throw new SocketException((int)SocketError.HostUnreachable);
        }
    }
}
