using System.Collections.Immutable;
using System.Globalization;
using Fabric.Entities;
using Fabric.Linux;
using Fabric.Messages;
using Fabric.Ovs.Unixctl;

namespace Fabric.History;

/// <summary>A node's number of tracked connections, compared with each applicable limit. At a limit, new connections on the node fail.</summary>
/// <param name="Limits">Empty if the limits could not be queried.</param>
public sealed record ConntrackLoad(string DatapathType, ImmutableArray<ConntrackLimit> Limits)
{
    /// <summary>The usage ratio at which a warning is reported.</summary>
    private const double WarningRatio = 0.9;

    private const string CountSysctl = "net/netfilter/nf_conntrack_count";
    private const string MaxSysctl = "net/netfilter/nf_conntrack_max";

    /// <summary>The limit that is closest to being reached.</summary>
    public ConntrackLimit? NearestLimit => Limits.IsEmpty ? null : Limits.MaxBy(UsageOf);

    /// <summary>The used fraction of that limit; 1 if it is reached.</summary>
    public double Usage => NearestLimit is { } closest ? UsageOf(closest) : 0;

    public bool IsFull => Usage >= 1;

    /// <summary>The problem and its remedy; null below the warning threshold. The text does not change with the number of connections.</summary>
    public string? Fault
    {
        get
        {
            if (NearestLimit is not { } limit || Usage < WarningRatio)
                return null;
            var zoneSuffix = limit.Zone is { } zone ? $" in zone {zone}" : "";
            return (IsFull
                ? $"the conntrack table is full: it has reached its limit of {limit.Most} connections{zoneSuffix}, so new connections fail, probes included"
                : $"the conntrack table is nearly full: it is above 90% of its limit of {limit.Most} connections{zoneSuffix}, at which new connections fail")
                + $"; raise the limit ({RemedyFor(limit)})";
        }
    }

    /// <summary>Queries Open vSwitch and, for the kernel datapath, the kernel.</summary>
    /// <param name="runDirectory">The directory of ovs-vswitchd's control socket.</param>
    /// <exception cref="UnixctlException">ovs-vswitchd does not answer.</exception>
    public static async Task<ConntrackLoad> ReadAsync(NodeState state, string runDirectory, Sysctl settings, CancellationToken cancellationToken)
    {
        if (state.Bridge.Configured is not { } bridge)
            return new ConntrackLoad("", []);
        int[] services = state.ProxyScope == ServiceScope.Off ? [] : [NodeNetworks.ServiceZone];
        int[] zones = [.. state.Networks.Values.Select(n => n.ConntrackZone).Append(bridge.ConntrackZone).Concat(services).Distinct().Order()];
        var limits = await ConntrackLimits.ReadAsync(UnixctlClient.Find(runDirectory), bridge.DatapathType, zones, cancellationToken);
        return new ConntrackLoad(bridge.DatapathType, limits.Any(l => l.Zone is null) || ReadKernelLimit(settings) is not { } total
            ? limits
            : limits.Insert(0, total));
    }

    /// <summary>The number of connections that the kernel tracks, including the host's own; null if it does not track connections.</summary>
    public static long? ReadKernelCount(Sysctl settings) => ReadNumber(settings, CountSysctl);

    private static ConntrackLimit? ReadKernelLimit(Sysctl settings) =>
        ReadKernelCount(settings) is { } tracked && ReadNumber(settings, MaxSysctl) is > 0 and var max ? new ConntrackLimit(null, tracked, max) : null;

    private static long? ReadNumber(Sysctl settings, string name) =>
        settings.Exists(name) && long.TryParse(settings.Read(name), NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    /// <summary>The command that sets a limit.</summary>
    public string RemedyFor(ConntrackLimit limit, string value = "N") => limit.Zone switch
    {
        { } zone => $"ovs-appctl dpctl/ct-set-limits {DatapathType}@ovs-{DatapathType} zone={zone},limit={value}",
        null when DatapathType == "netdev" => $"ovs-appctl dpctl/ct-set-maxconns {value}",
        null => $"sysctl net.netfilter.nf_conntrack_max={value}",
    };

    private static double UsageOf(ConntrackLimit limit) => limit.Most == 0 ? 1 : (double)limit.Tracked / limit.Most;
}
