using System.Collections.Concurrent;
using System.Net;
using Fabric.Entities;
using Fabric.Linux.Conntrack;
using Fabric.Linux.Netlink;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.Datapath.Drivers;

/// <summary>Deletes the host's conntrack entries of deleted pods and of pods whose SNAT address changes, in the background.</summary>
/// <remarks>
/// A released address is quarantined for only a minute (<see cref="Allocator{T}"/>). A UDP peer that keeps sending would keep its NAT entry alive
/// beyond that, and reach the address's next owner. Thread-safe.
/// </remarks>
internal sealed class ConnectionReaper : IDisposable
{
    // The kernel scans the whole table, which takes milliseconds. The delay keeps the scan from slowing the DEL, and lets many pods share one scan.
    private static readonly TimeSpan s_delay = TimeSpan.FromSeconds(1);

    private readonly HostConnections _connections;
    private readonly ConcurrentQueue<IpAddress> _released = new(), _outbound = new();
    private readonly CoalescingWorker _worker;
    private readonly ILogger _log;
    private bool _hasFailed;

    public ConnectionReaper(HostConnections connections, ILogger log) =>
        (_connections, _log, _worker) = (connections, log, new CoalescingWorker(Reap, s_delay));

    public void ScheduleFlush(IEnumerable<IpAddress> addresses) => Schedule(_released, addresses);

    public void ScheduleOutboundFlush(IEnumerable<IpAddress> addresses) => Schedule(_outbound, addresses);

    /// <summary>Deletes the entries of the addresses that are still queued.</summary>
    public void Dispose() => Reap();

    private static IEnumerable<IPAddress> Drain(ConcurrentQueue<IpAddress> queue)
    {
        while (queue.TryDequeue(out var address))
            yield return address.ToIPAddress();
    }

    /// <summary>Entries with DNAT are kept: a connection to a Service would otherwise get another endpoint or source port from kube-proxy.</summary>
    private static bool HasDnat(ConntrackEntry entry) =>
        !entry.Original.Destination.Equals(entry.Reply.Source) || entry.Original.DestinationPort != entry.Reply.SourcePort;

    private void Schedule(ConcurrentQueue<IpAddress> queue, IEnumerable<IpAddress> addresses)
    {
        foreach (var address in addresses)
            queue.Enqueue(address);
        _worker.Trigger();
    }

    private void Reap()
    {
        var clients = Drain(_outbound).ToHashSet();
        try
        {
            _connections.ForgetInZones([.. Drain(_released).Select(address => ((ushort)0, address))]);
            foreach (var family in clients.Select(client => client.AddressFamily).Distinct())
                _connections.ForgetWhere(family, entry => entry.Zone == 0 && clients.Contains(entry.Original.Source) && !HasDnat(entry));
            _hasFailed = false;
        }
        catch (NetlinkException e)
        {
            // Report a persistent failure once, not for each pod.
            if (!_hasFailed)
                _log.LogWarning("stale conntrack entries can't be deleted, and stay until they time out: {Reason}", e.Message);
            _hasFailed = true;
        }
        catch (ObjectDisposedException)
        {
            // The agent has stopped. The remaining entries time out.
        }
    }
}
