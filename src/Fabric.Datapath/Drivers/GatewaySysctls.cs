using System.Collections.Immutable;
using System.Globalization;
using System.Net.Sockets;
using Fabric.Linux;
using Fabric.Linux.Route;

namespace Fabric.Datapath.Drivers;

/// <summary>Sets the host's sysctls that pod traffic needs, while preserving the effective values of other devices.</summary>
/// <param name="beforeChange">Called before each sysctl is changed.</param>
public sealed class GatewaySysctls(RouteNetlink host, Sysctl sysctl, Action<SysctlChange>? beforeChange)
{
    private const string V4 = "net/ipv4/conf", V6 = "net/ipv6/conf";

    /// <summary>RTPROT_RA (linux/rtnetlink.h).</summary>
    private const byte RaProtocol = 9;

    private readonly HashSet<string> _readOnly = [];

    /// <param name="changes">Receives a sentence for each change.</param>
    public void Apply(string gateway, bool hasV6, ImmutableArray<string>.Builder changes)
    {
        Set("net/ipv4/ip_forward", "1", changes);
        Set($"{V4}/{gateway}/forwarding", "1", changes);
        DisableOnGateway("rp_filter", gateway, changes);
        DisableOnGateway("send_redirects", gateway, changes);
        if (!hasV6)
            return;
        Set($"{V6}/{gateway}/disable_ipv6", "0", changes);
        Set($"{V6}/{gateway}/accept_ra", "0", changes);
        // Mode 1 generates no link-local address. That address would otherwise depend on when the device came up.
        Set($"{V6}/{gateway}/addr_gen_mode", "1", changes);
        KeepAcceptingRa(changes);
        Set($"{V6}/all/forwarding", "1", changes);
    }

    /// <summary>Sets the size and timeouts of the conntrack table, which is kube-proxy's job where it runs. An operator's values stay.</summary>
    public void SizeConntrack(int minEntries, ImmutableArray<string>.Builder changes)
    {
        if (minEntries == 0)
            return;
        // 0 means unlimited.
        Adjust("max", minEntries, current => current != 0 && current < minEntries);
        Adjust("buckets", minEntries / 4, current => current < minEntries / 4);
        // The kernel's defaults keep dead connections for five days, and drop half-closed ones after a minute.
        Adjust("tcp_timeout_established", 86_400, current => current == 432_000);
        Adjust("tcp_timeout_close_wait", 3_600, current => current == 60);

        void Adjust(string setting, long value, Func<long, bool> needsChange)
        {
            var name = $"net/netfilter/nf_conntrack_{setting}";
            if (_readOnly.Contains(name) || !sysctl.Exists(name) || !needsChange(long.Parse(sysctl.Read(name), CultureInfo.InvariantCulture)))
                return;
            try
            {
                sysctl.DemandWritable(name);
                Set(name, value.ToString(CultureInfo.InvariantCulture), changes);
            }
            catch (SystemCallException e)
            {
                // Only the initial network namespace may size the table, so a node in a container can't.
                _readOnly.Add(name);
                changes.Add($"{name.Replace('/', '.')} is not raised to {value}: {e.Message}");
            }
        }
    }

    public void Set(string name, string value, ImmutableArray<string>.Builder changes)
    {
        var change = new SysctlChange(name, sysctl.Read(name), value);
        if (!change.IsChange)
            return;
        beforeChange?.Invoke(change);
        sysctl.Set(name, value);
        changes.Add($"{change.Name.Replace('/', '.')}: {change.Before} → {change.After}");
    }

    /// <summary>
    /// Disables a setting on the gateway only. A device's effective value is the maximum of its own and that of "all" (ip-sysctl). So "all" must
    /// become 0, and its previous value is first copied to the other devices.
    /// </summary>
    private void DisableOnGateway(string setting, string gateway, ImmutableArray<string>.Builder changes)
    {
        var all = sysctl.Read($"{V4}/all/{setting}");
        foreach (var device in all == "0" ? [] : sysctl.List(V4))
        {
            if (device != "all" && device != gateway && string.CompareOrdinal(sysctl.Read($"{V4}/{device}/{setting}"), all) < 0)
                Set($"{V4}/{device}/{setting}", all, changes);
        }
        // This must follow the write to "default", which the kernel copies to every device whose value was never set.
        Set($"{V4}/{gateway}/{setting}", "0", changes);
        Set($"{V4}/all/{setting}", "0", changes);
    }

    /// <summary>
    /// Sets accept_ra to 2 on devices with routes from router advertisements. With forwarding enabled, the kernel would otherwise ignore
    /// advertisements and lose these routes, including the default route.
    /// </summary>
    private void KeepAcceptingRa(ImmutableArray<string>.Builder changes)
    {
        if (sysctl.Read($"{V6}/all/forwarding") != "0")
            return;
        foreach (var index in host.ListRoutes(AddressFamily.InterNetworkV6).Where(r => r.Protocol == RaProtocol).Select(r => r.LinkIndex).Distinct())
        {
            if (host.FindLink(index) is { } link && sysctl.Read($"{V6}/{link.Name}/accept_ra") == "1")
                Set($"{V6}/{link.Name}/accept_ra", "2", changes);
        }
    }
}

/// <summary>Called before one of the host's sysctls is changed, so that uninstalling can restore it. It may be called on any thread.</summary>
public delegate void BeforeSysctlChange(SysctlChange change);
