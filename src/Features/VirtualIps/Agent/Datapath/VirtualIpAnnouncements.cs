using System.Net;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Route;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Announces new virtual IPs to the neighbors: immediately and again over the next seconds, because a frame may be lost or arrive too early.</summary>
/// <remarks>
/// Later announcements correct neighbors that have since received one from a previous owner. They are sent only on renewal, when the agent knows that it still
/// owns the address.
/// </remarks>
/// <param name="holding">Held while addresses change, so that an address that has just moved to another node is not announced.</param>
/// <param name="log">Receives send failures.</param>
internal sealed class VirtualIpAnnouncements(RouteNetlink host, Lock holding, TimeProvider time, ILogger log) : IDisposable
{
    /// <summary>The total number of initial announcements, as in MetalLB.</summary>
    private const int InitialAnnouncements = 5;

    /// <summary>Unsolicited advertisements must be at least a second apart (RFC 4861, 7.2.6).</summary>
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1100);

    /// <summary>The kernel of a previous owner without a running agent answers for up to 45 s. Each renewal within this time announces.</summary>
    private static readonly TimeSpan ConflictWindow = TimeSpan.FromSeconds(60);

    /// <summary>The interval after that, for conflicts that this node can't detect, such as a partition of the link.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(30);

    private readonly Dictionary<IPAddress, (long First, long Last)> _announced = [];
    private readonly AddressAnnouncer _announcer = AddressAnnouncer.Open();
    private readonly CancellationTokenSource _ended = new();
    private readonly Dictionary<IPAddress, int> _left = [];
    private bool _isRunning;
    private string? _reported;

    /// <summary>Forgets all other addresses, which count as new when they come back. The caller holds the lock.</summary>
    public void KeepOnly(IEnumerable<IPAddress> addresses)
    {
        foreach (var gone in _announced.Keys.Except(addresses).ToList())
            _announced.Remove(gone);
    }

    /// <summary>Announces the addresses that are new or due. The caller holds the lock.</summary>
    /// <param name="held">All virtual IPs that the host has on interfaces with a link.</param>
    public void Renewed(IReadOnlyCollection<IPAddress> held)
    {
        KeepOnly(held);
        var (now, due) = (time.GetTimestamp(), new HashSet<IPAddress>());
        foreach (var address in held)
        {
            if (!_announced.TryGetValue(address, out var sent))
                (sent, _left[address]) = ((now, now), InitialAnnouncements - 1);
            else if (time.GetElapsedTime(sent.Last, now) < (time.GetElapsedTime(sent.First, now) < ConflictWindow ? Pause : RefreshInterval))
                continue;
            _announced[address] = (sent.First, now);
            due.Add(address);
        }
        if (due.Count > 0)
            Send(due.Contains);
        if (_isRunning || _left.Count == 0)
            return;
        _isRunning = true;
        _ = RepeatAsync();
    }

    private async Task RepeatAsync()
    {
        while (true)
        {
            await Task.Delay(Pause, time, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (holding)
            {
                if (_left.Count == 0 || _ended.IsCancellationRequested)
                {
                    _isRunning = false;
                    return;
                }
                Send(_left.ContainsKey);
                foreach (var (address, left) in _left.ToArray())
                {
                    if (left == 1)
                        _left.Remove(address);
                    else
                        _left[address] = left - 1;
                }
            }
        }
    }

    /// <summary>Announces only addresses that the kernel still has, because one may have expired.</summary>
    private void Send(Func<IPAddress, bool> isWanted)
    {
        string? failure = null;
        try
        {
            var links = host.ListLinks().ToDictionary(l => l.Index);
            foreach (var configured in host.ListAddresses().Where(a => ManagedAddress.Is(a) && isWanted(a.Address)))
            {
                // A tunnel without a MAC address needs no announcement.
                if (links.GetValueOrDefault(configured.LinkIndex) is { } link && link.Mac.GetAddressBytes().Length == 6)
                    failure = TrySend(link, configured.Address) ?? failure;
            }
        }
        catch (NetlinkException e)
        {
            failure = e.Message;
        }
        if (failure is not null && failure != _reported)
            log.LogWarning("neighbors may still have a virtual IP's previous MAC address: {Reason}", failure);
        _reported = failure;
    }

    private string? TrySend(Link link, IPAddress address)
    {
        try
        {
            _announcer.Announce(link, address, alsoAsReply: true);
            return null;
        }
        catch (SystemCallException e)
        {
            return e.Message;
        }
    }

    public void Dispose()
    {
        lock (holding)
        {
            _ended.Cancel();
            _announcer.Dispose();
        }
    }
}
