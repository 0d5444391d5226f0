using System.Collections.Immutable;
using System.Net;
using System.Net.Sockets;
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

    /// <summary>The kernel checks for expired addresses once a second.</summary>
    private static readonly TimeSpan ExpiryDelay = TimeSpan.FromSeconds(1);

    private readonly Lock _lock = new();
    private readonly RouteNetlink _host = RouteNetlink.Open();
    private readonly VirtualIpFirewall _firewall = new();
    private readonly VirtualIpAnnouncements _announcements;
    private readonly VirtualIpDevices _devices;
    private readonly VirtualIpProxies _proxies;
    private readonly ImmutableArray<IpAddress> _underlay;
    private readonly TimeProvider _time;

    /// <summary>Works in the namespace of the calling thread.</summary>
    /// <param name="underlay">The node's underlay addresses. Their interface gets the virtual IPs that are in no interface's subnet.</param>
    /// <param name="log">Receives the failures of announcements, which have no caller to report to.</param>
    /// <param name="sysctl">Null for /proc/sys.</param>
    /// <exception cref="SystemCallException">The kernel refuses a socket.</exception>
    /// <exception cref="NftablesException">nftables is missing.</exception>
    public LinuxVirtualIpDriver(
        ImmutableArray<IpAddress> underlay, TimeProvider time, ILogger log, Sysctl? sysctl = null, BeforeSysctlChange? beforeSysctlChange = null)
    {
        (_underlay, _time) = (underlay, time);
        _announcements = new VirtualIpAnnouncements(_host, _lock, time, log);
        _devices = new VirtualIpDevices(_host, sysctl ?? Sysctl.Proc, beforeSysctlChange);
        _proxies = new VirtualIpProxies(_host);
    }

    public Task ConfigureAsync(ImmutableArray<VirtualIp> addresses, TimeSpan lifetime, CancellationToken cancellationToken) =>
        ChangeAsync(timeLeft => Configure(addresses, timeLeft), lifetime, cancellationToken);

    public Task RenewAsync(TimeSpan lifetime, CancellationToken cancellationToken) => ChangeAsync(timeLeft =>
    {
        var links = _host.ListLinks().ToDictionary(l => l.Index);
        var configured = ListManaged().ToList();
        var wanted = new Dictionary<IpAddress, Link>();
        foreach (var address in configured)
        {
            if (VirtualIpInterfaces.AnnouncerOf(address, links) is { } link)
                wanted[IpAddress.From(address.Address)] = link;
        }
        AddOrRenew(wanted, configured, links.Values, timeLeft, []);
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
        var existing = _host.ListAddresses();
        var links = _host.ListLinks().ToDictionary(l => l.Index);
        var interfaces = new VirtualIpInterfaces(links.Values, existing.Where(a => !ManagedAddress.IsVirtualIp(a)), _underlay);
        var faults = new List<Fault>();
        var wanted = new Dictionary<IpAddress, Link>();
        foreach (var (address, binding) in addresses.DistinctBy(a => a.Address).OrderBy(a => a.Address))
        {
            if (interfaces.Find(address, binding?.Interfaces, out var fault) is { } link)
                wanted.Add(address, link);
            else
                faults.Add(new Fault(address, fault, IsTransient: false));
        }
        var byRetained = existing.Where(ManagedAddress.IsVirtualIp).ToLookup(a =>
            wanted.GetValueOrDefault(IpAddress.From(a.Address)) is { } link && link.Index == VirtualIpInterfaces.AnnouncerOf(a, links)?.Index);
        // The host must never be reachable at a virtual IP: the reject rule comes before the address is added, and stays until it is removed.
        foreach (var stale in byRetained[false].Concat(AheadOfNodeAddress(existing)))
            _host.DeleteAddress(stale);
        _firewall.Write([.. addresses.Where(a => wanted.ContainsKey(a.Address))]);
        _announcements.KeepOnly(byRetained[true].Select(a => a.Address));
        AddOrRenew(wanted, byRetained[true], links.Values, timeLeft, faults);
    }

    /// <summary>The IPv4 virtual IPs that the kubelet would take, because their interface got its own address later. Added again, they come last.</summary>
    private static IEnumerable<InterfaceAddress> AheadOfNodeAddress(IEnumerable<InterfaceAddress> addresses) =>
        from onLink in addresses.Where(a => a is { Scope: AddressScope.Universe, Address.AddressFamily: AddressFamily.InterNetwork }).GroupBy(a => a.LinkIndex)
        where !onLink.All(ManagedAddress.IsVirtualIp)
        from address in onLink.TakeWhile(ManagedAddress.IsVirtualIp)
        select address;

    /// <param name="wanted">The announcing interface of each address.</param>
    /// <param name="configured">The virtual IPs that the host has already.</param>
    /// <param name="faults">The faults found so far.</param>
    private void AddOrRenew(
        Dictionary<IpAddress, Link> wanted, IEnumerable<InterfaceAddress> configured, IEnumerable<Link> links, Func<TimeSpan> timeLeft, List<Fault> faults)
    {
        var added = new Dictionary<IPAddress, (InterfaceAddress Entry, Link Announcer)>();
        foreach (var group in wanted.GroupBy(pair => (pair.Value.Index, pair.Key.IsV6)))
        {
            var link = group.First().Value;
            foreach (var entry in Add([.. group.Select(pair => pair.Key)], link, timeLeft, faults))
                added.Add(entry.Address, (entry, link));
        }
        var proxied = added.Values.Where(a => a.Entry.Address.AddressFamily == AddressFamily.InterNetworkV6 && a.Entry.LinkIndex != a.Announcer.Index);
        _proxies.Write(proxied.Select(a => (a.Entry.Address, a.Announcer.Index)), timeLeft());
        // Other sysctls gave an address another form. That is deleted last, so that the host answers all the time.
        foreach (var old in configured.Where(old => added.TryGetValue(old.Address, out var current) && IsSuperseded(old, current.Entry)))
            _host.DeleteAddress(old);
        _announcements.AnnounceDue([.. added.Where(a => a.Value.Announcer.IsLowerUp).Select(a => a.Key)]);
        var remaining = added.Values.Select(a => a.Entry).Concat(configured.Where(a => !added.ContainsKey(a.Address)));
        _devices.KeepOnly(links, remaining.Select(a => a.LinkIndex).ToHashSet());
        if (faults.Count > 0)
            throw new KernelException(RejectionCode.Kernel, Operation, FormatFaults(faults), faults.All(f => f.IsTransient));
    }

    /// <summary>IPv6 changes an address's peer in place. In IPv4, another peer makes another entry.</summary>
    private static bool IsSuperseded(InterfaceAddress old, InterfaceAddress current) =>
        old.LinkIndex != current.LinkIndex || (old.Address.AddressFamily == AddressFamily.InterNetwork && !Equals(old.Peer, current.Peer));

    /// <summary>Adds or renews addresses of one IP family for an announcing interface, and returns those that succeeded.</summary>
    private List<InterfaceAddress> Add(IpAddress[] addresses, Link link, Func<TimeSpan> timeLeft, List<Fault> faults)
    {
        var entries = new List<InterfaceAddress>();
        var device = new Lazy<Link?>(() => _devices.Prepare(link, addresses[0].IsV6));
        foreach (var address in addresses)
        {
            try
            {
                if (device.Value is null)
                {
                    faults.Add(new Fault(address, $"IPv6 is switched off on {link.Name}: set net.ipv6.conf.{link.Name}.disable_ipv6 to 0, "
                        + "or take IPv6 addresses out of the pool", IsTransient: false));
                }
                else if (timeLeft() is { TotalSeconds: >= 1 } lifetime)
                {
                    var entry = ManagedAddress.Create(device.Value, address.ToIPAddress(), lifetime);
                    _host.ReplaceAddress(entry);
                    entries.Add(entry);
                }
                else
                    faults.Add(new Fault(address, "its lifetime expired before it could be added", IsTransient: true));
            }
            catch (NetlinkException e)
            {
                faults.Add(new Fault(address, e.Message, e.IsTransient));
            }
            catch (SystemCallException e)
            {
                faults.Add(new Fault(address, e.Message, e.IsTransient));
            }
        }
        return entries;
    }

    private IEnumerable<InterfaceAddress> ListManaged() => _host.ListAddresses().Where(ManagedAddress.IsVirtualIp);

    private static string FormatFaults(List<Fault> faults) => string.Join("; ", faults.GroupBy(f => f.Text).Select(group =>
        $"{string.Join(", ", group.Take(MaxNames).Select(f => f.Address))}{(group.Count() > MaxNames ? $" and {group.Count() - MaxNames} more" : "")} "
            + $"can't be configured on this node: {group.Key}"));

    /// <summary>Releases its resources. The addresses remain until they expire.</summary>
    public void Dispose()
    {
        _announcements.Dispose();
        _firewall.Dispose();
        _proxies.Dispose();
        _devices.Dispose();
        _host.Dispose();
    }

    private sealed record Fault(IpAddress Address, string Text, bool IsTransient);
}
