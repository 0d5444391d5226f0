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
/// owns the address. Renewal extends the address's limited lifetime in the kernel.
/// </remarks>
/// <param name="addressLock">Held while addresses change, so that an address that has just moved to another node is not announced.</param>
/// <param name="log">Receives send failures.</param>
internal sealed class VirtualIpAnnouncements(RouteNetlink host, Lock addressLock, TimeProvider time, ILogger log) : IDisposable
{
    /// <summary>The total number of initial announcements, as in MetalLB.</summary>
    private const int InitialAnnouncements = 5;

    /// <summary>Unsolicited advertisements must be at least a second apart (RFC 4861, 7.2.6).</summary>
    private static readonly TimeSpan RepeatInterval = TimeSpan.FromMilliseconds(1100);

    /// <summary>The kernel of a previous owner without a running agent answers for up to 45 s. Each renewal within this time announces.</summary>
    private static readonly TimeSpan ConflictWindow = TimeSpan.FromSeconds(60);

    /// <summary>The interval after that, for conflicts that this node can't detect, such as a partition of the link.</summary>
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(30);

    private readonly Dictionary<IPAddress, (long First, long Last)> _announced = [];
    private readonly AddressAnnouncer _announcer = AddressAnnouncer.Open();
    private readonly CancellationTokenSource _stopping = new();
    private readonly Dictionary<IPAddress, int> _repeatsLeft = [];
    private bool _isRunning;
    private string? _lastFailure;

    /// <summary>Forgets all other addresses, which count as new when they come back. The caller holds the lock.</summary>
    public void KeepOnly(IEnumerable<IPAddress> addresses)
    {
        foreach (var gone in _announced.Keys.Except(addresses).ToList())
            _announced.Remove(gone);
    }

    /// <summary>Announces the addresses that are new or due. The caller holds the lock.</summary>
    /// <param name="virtualIps">All virtual IPs that the host has on interfaces with a link.</param>
    public void AnnounceDue(IReadOnlyCollection<IPAddress> virtualIps)
    {
        KeepOnly(virtualIps);
        var (now, due) = (time.GetTimestamp(), new HashSet<IPAddress>());
        foreach (var address in virtualIps)
        {
            if (!_announced.TryGetValue(address, out var sent))
                (sent, _repeatsLeft[address]) = ((now, now), InitialAnnouncements - 1);
            else if (time.GetElapsedTime(sent.Last, now) < (time.GetElapsedTime(sent.First, now) < ConflictWindow ? RepeatInterval : RefreshInterval))
                continue;
            _announced[address] = (sent.First, now);
            due.Add(address);
        }
        if (due.Count > 0)
            Send(due.Contains);
        if (_isRunning || _repeatsLeft.Count == 0)
            return;
        _isRunning = true;
        _ = RepeatAsync();
    }

    private async Task RepeatAsync()
    {
        while (true)
        {
            await Task.Delay(RepeatInterval, time, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            lock (addressLock)
            {
                if (_repeatsLeft.Count == 0 || _stopping.IsCancellationRequested)
                {
                    _isRunning = false;
                    return;
                }
                Send(_repeatsLeft.ContainsKey);
                foreach (var (address, repeats) in _repeatsLeft.ToArray())
                {
                    if (repeats == 1)
                        _repeatsLeft.Remove(address);
                    else
                        _repeatsLeft[address] = repeats - 1;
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
            foreach (var configured in host.ListAddresses().Where(a => ManagedAddress.IsVirtualIp(a) && isWanted(a.Address)))
            {
                // A tunnel without a MAC address needs no announcement.
                if (VirtualIpInterfaces.AnnouncerOf(configured, links) is { } link && link.Mac.GetAddressBytes().Length == 6)
                    failure = TrySend(link, configured.Address) ?? failure;
            }
        }
        catch (NetlinkException e)
        {
            failure = e.Message;
        }
        if (failure is not null && failure != _lastFailure)
            log.LogWarning("neighbors may still have a virtual IP's previous MAC address: {Reason}", failure);
        _lastFailure = failure;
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
        lock (addressLock)
        {
            _stopping.Cancel();
            _announcer.Dispose();
        }
    }
}
