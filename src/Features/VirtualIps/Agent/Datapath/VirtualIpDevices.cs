using Fabric.Datapath.Drivers;
using Fabric.Linux;
using Fabric.Linux.Route;

namespace Fabric.VirtualIps.Agent;

/// <summary>Chooses and prepares the device on which an interface's virtual IPs are configured. <see cref="ManagedAddress"/> explains the choice.</summary>
/// <remarks>Works in the namespace of the thread that creates it.</remarks>
internal sealed class VirtualIpDevices(RouteNetlink host, Sysctl sysctl, BeforeSysctlChange? beforeSysctlChange) : IDisposable
{
    /// <summary>The link group of the holding devices and of their peers.</summary>
    public const uint LinkGroup = 0xFABA;

    private const string V4 = "net/ipv4/conf", V6 = "net/ipv6/conf";

    private readonly NetworkNamespace _namespace = NetworkNamespace.Open("/proc/thread-self/ns/net");

    /// <summary>The interface's holding device, or the interface itself if it answers only for its own addresses.</summary>
    /// <returns>Null if IPv6 is disabled on the interface.</returns>
    public Link? Prepare(Link link, bool isV6)
    {
        if (isV6 && Read($"{V6}/{link.Name}/disable_ipv6") != "0")
            return null;
        // Proxy NDP needs forwarding, and enabling that would make the interface ignore router advertisements.
        var answersForOtherDevices = isV6 ? Read($"{V6}/{link.Name}/forwarding") != "0" && HasLinkLocalAddress(link)
            : Read($"{V4}/all/arp_ignore") == "0" && Read($"{V4}/{link.Name}/arp_ignore") == "0";
        if (!answersForOtherDevices)
            return link;
        var device = EnsureHoldingDevice(link);
        if (isV6)
        {
            _namespace.Run(() => sysctl.Set($"{V6}/{device.Name}/disable_ipv6", "0"));
            SetOnHost($"{V6}/{link.Name}/proxy_ndp", "1");
            // By default, the kernel delays a proxy's answer by up to 0.8 s.
            SetOnHost($"net/ipv6/neigh/{link.Name}/proxy_delay", "0");
        }
        return device;
    }

    /// <summary>Deletes the holding devices among the links, except those with these indexes.</summary>
    public void KeepOnly(IEnumerable<Link> links, IReadOnlySet<int> deviceIndexes)
    {
        foreach (var unused in links.Where(link => ManagedAddress.IsHoldingDevice(link) && !deviceIndexes.Contains(link.Index)))
            host.DeleteLink(unused.Index);
    }

    /// <summary>Without one, the kernel sends no neighbor solicitation for a packet whose source is on another device, and so can't reply to clients.</summary>
    private bool HasLinkLocalAddress(Link link) => host.ListAddresses().Any(own => own.LinkIndex == link.Index && own.Address.IsIPv6LinkLocal);

    private Link EnsureHoldingDevice(Link link)
    {
        // A veth, because pods need that module anyway, and some kernels have no dummy devices.
        var name = ManagedAddress.HoldingDeviceOf(link);
        var device = host.FindLink(name) ?? host.CreateVeth(new VethPair { Name = name, PeerName = $"{name}p", Group = LinkGroup, PeerGroup = LinkGroup });
        if (device.IsUp)
            host.ChangeLink(device.Index, new LinkChange { Up = false });
        return device;
    }

    private void SetOnHost(string name, string value)
    {
        if (Read(name) is not { } before || before == value)
            return;
        beforeSysctlChange?.Invoke(new SysctlChange(name, before, value));
        _namespace.Run(() => sysctl.Set(name, value));
    }

    private string? Read(string name) => _namespace.Run(() => sysctl.Exists(name) ? sysctl.Read(name) : null);

    public void Dispose() => _namespace.Dispose();
}
