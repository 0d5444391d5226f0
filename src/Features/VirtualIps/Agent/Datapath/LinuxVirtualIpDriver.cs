using System.Collections.Immutable;
using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Netlink;
using Fabric.Linux.Nftables;
using Fabric.Linux.Route;
using Fabric.Messages;
using Microsoft.Extensions.Logging;

namespace Fabric.VirtualIps.Agent;

/// <summary>Configures virtual IPs as kernel addresses with a lifetime. An nftables table blocks access to the host's own services at them.</summary>
/// <remarks>Thread-safe; the work runs on the thread pool.</remarks>
public sealed class LinuxVirtualIpDriver : IVirtualIpDriver, IDisposable
{
    private const string Operation = "add virtual IPs";

    private const int MaxNames = 5;

    /// <summary>EACCES: the kernel's error for adding an IPv6 address to an interface on which IPv6 is disabled.</summary>
    private const int AccessDenied = 13;

    /// <summary>The kernel checks for expired addresses once a second.</summary>
    private static readonly TimeSpan ExpiryDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly RouteNetlink _host = RouteNetlink.Open();
    private readonly VirtualIpFirewall _firewall = new();
    private readonly VirtualIpAnnouncements _announcements;
    private readonly ImmutableArray<IpAddress> _underlay;
    private readonly TimeProvider _time;

    /// <summary>Works in the namespace of the calling thread.</summary>
    /// <param name="underlay">The node's underlay addresses. Their interface gets the virtual IPs that are in no interface's subnet.</param>
    /// <param name="log">Receives the failures of announcements, which have no caller to report to.</param>
    /// <exception cref="SystemCallException">The kernel refuses a socket.</exception>
    /// <exception cref="NftablesException">nftables is missing.</exception>
    public LinuxVirtualIpDriver(ImmutableArray<IpAddress> underlay, TimeProvider time, ILogger log)
    {
        (_underlay, _time) = (underlay, time);
        _announcements = new VirtualIpAnnouncements(_host, _lock, time, log);
    }

    public Task ConfigureAsync(ImmutableArray<VirtualIp> addresses, TimeSpan lifetime, CancellationToken cancellationToken) =>
        ChangeAsync(timeLeft => Configure(addresses, timeLeft), lifetime, cancellationToken);

    public Task RenewAsync(TimeSpan lifetime, CancellationToken cancellationToken) => ChangeAsync(timeLeft =>
    {
        var links = _host.ListLinks().ToDictionary(l => l.Index);
        AddOrRenew(ListManaged().Where(a => links.ContainsKey(a.LinkIndex))
            .Select(a => KeyValuePair.Create(IpAddress.From(a.Address), links[a.LinkIndex])), timeLeft, []);
    }, lifetime, cancellationToken);

    public Task<ImmutableArray<IpAddress>> ReadAsync(CancellationToken cancellationToken) => KernelCall.RunAsync("read virtual IPs",
        () => ListManaged().Select(a => IpAddress.From(a.Address)).Distinct().Order().ToImmutableArray(), cancellationToken);

    private Task<bool> ChangeAsync(Action<Func<TimeSpan>> change, TimeSpan lifetime, CancellationToken cancellationToken)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(lifetime, IVirtualIpDriver.MinLifetime);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(lifetime, IVirtualIpDriver.MaxLifetime);
        var startedAt = _time.GetTimestamp();
        return KernelCall.RunAsync(Operation, () =>
        {
            lock (_lock)
            {
                change(() => lifetime - ExpiryDelay - _time.GetElapsedTime(startedAt));
                return true;
            }
        }, cancellationToken);
    }

    private void Configure(ImmutableArray<VirtualIp> addresses, Func<TimeSpan> timeLeft)
    {
        var existing = _host.ListAddresses().ToLookup(ManagedAddress.IsVirtualIp);
        var interfaces = new VirtualIpInterfaces(_host.ListLinks(), existing[false], _underlay);
        var faults = new List<(IpAddress Address, string Fault, bool IsTransient)>();
        var wanted = new Dictionary<IpAddress, Link>();
        foreach (var (address, binding) in addresses.DistinctBy(a => a.Address).OrderBy(a => a.Address))
        {
            if (interfaces.Find(address, binding?.Interfaces, out var fault) is { } link)
                wanted.Add(address, link);
            else
                faults.Add((address, fault, false));
        }
        var byRetained = existing[true].ToLookup(a => wanted.GetValueOrDefault(IpAddress.From(a.Address))?.Index == a.LinkIndex);
        // The host must never be reachable at a virtual IP: the reject rule comes before the address is added, and stays until it is removed.
        foreach (var stale in byRetained[false])
            _host.DeleteAddress(stale);
        _firewall.Write([.. addresses.Where(a => wanted.ContainsKey(a.Address))]);
        _announcements.KeepOnly(byRetained[true].Select(a => a.Address));
        AddOrRenew(wanted, timeLeft, faults);
    }

    /// <param name="faults">The faults found so far.</param>
    private void AddOrRenew(IEnumerable<KeyValuePair<IpAddress, Link>> wanted, Func<TimeSpan> timeLeft,
        List<(IpAddress Address, string Fault, bool IsTransient)> faults)
    {
        var announceable = new List<System.Net.IPAddress>();
        foreach (var (address, link) in wanted)
        {
            if (Add(address, link, timeLeft()) is { } fault)
                faults.Add((address, fault.Text, fault.IsTransient));
            else if (link.IsLowerUp)
                announceable.Add(address.ToIPAddress());
        }
        _announcements.AnnounceDue(announceable);
        if (faults.Count > 0)
            throw new KernelException(RejectionCode.Kernel, Operation, FormatFaults(faults), faults.All(f => f.IsTransient));
    }

    private (string Text, bool IsTransient)? Add(IpAddress address, Link link, TimeSpan timeLeft)
    {
        if (timeLeft < TimeSpan.FromSeconds(1))
            return ("its lifetime expired before it could be added", true);
        try
        {
            _host.ReplaceAddress(ManagedAddress.Create(link, address.ToIPAddress(), timeLeft));
            return null;
        }
        catch (NetlinkException e) when (address.IsV6 && e.Errno == AccessDenied)
        {
            return ($"IPv6 is switched off on {link.Name}: set net.ipv6.conf.{link.Name}.disable_ipv6 to 0, or take IPv6 addresses out of the pool", false);
        }
        catch (NetlinkException e)
        {
            return (e.Message, e.IsTransient);
        }
    }

    private IEnumerable<InterfaceAddress> ListManaged() => _host.ListAddresses().Where(ManagedAddress.IsVirtualIp);

    private static string FormatFaults(List<(IpAddress Address, string Fault, bool)> faults) => string.Join("; ", faults.GroupBy(f => f.Fault).Select(group =>
        $"{string.Join(", ", group.Take(MaxNames).Select(f => f.Address))}{(group.Count() > MaxNames ? $" and {group.Count() - MaxNames} more" : "")} "
            + $"can't be configured on this node: {group.Key}"));

    /// <summary>Releases its resources. The addresses remain until they expire.</summary>
    public void Dispose()
    {
        _announcements.Dispose();
        _firewall.Dispose();
        _host.Dispose();
    }
}
