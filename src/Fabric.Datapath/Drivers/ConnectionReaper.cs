using System.Collections.Concurrent;
using System.Net;
using Fabric.Entities;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Netlink;
using Fabric.Messages;

namespace Fabric.Datapath.Drivers;

/// <summary>Deletes the host's conntrack entries of addresses whose pods are gone, soon after the reply.</summary>
/// <remarks>
/// An address rests for a minute before it is given again (<see cref="Allocator{T}"/>). Without this a UDP peer that goes on sending would
/// keep its translation alive, and reach the address's next holder. Any thread.
/// </remarks>
internal sealed class ConnectionReaper : IDisposable
{
    // The kernel goes through its whole table, which takes milliseconds. With the pause that does not delay the DEL that asks for it, and many pods
    // share a pass.
    private static readonly TimeSpan s_pause = TimeSpan.FromSeconds(1);

    private readonly HostConnections _connections;
    private readonly ConcurrentQueue<IpAddress> _gone = new();
    private readonly BackgroundRounds _rounds;
    private readonly Action<string> _failed;
    private bool _hasFailed;

    public ConnectionReaper(HostConnections connections, Action<string> failed) =>
        (_connections, _failed, _rounds) = (connections, failed, new BackgroundRounds(Reap, s_pause));

    public void Forget(IEnumerable<IpAddress> addresses)
    {
        foreach (var address in addresses)
            _gone.Enqueue(address);
        _rounds.Begin();
    }

    /// <summary>Handles the remaining addresses first.</summary>
    public void Dispose() => Reap();

    private void Reap()
    {
        var addresses = new List<(ushort Zone, IPAddress Address)>();
        while (_gone.TryDequeue(out var address))
            addresses.Add((0, address.ToNet()));
        try
        {
            _connections.ForgetInZones(addresses);
            _hasFailed = false;
        }
        catch (NetlinkException e)
        {
            // Report a kernel that can't do this once, not for each pod.
            if (!_hasFailed)
                _failed(e.Message);
            _hasFailed = true;
        }
        catch (ObjectDisposedException)
        {
            // The agent has stopped; what is left runs out by itself.
        }
    }
}
