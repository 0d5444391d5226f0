using System.Collections.Immutable;
using System.Globalization;

namespace Fabric.Ovs.Unixctl;

/// <summary>A conntrack limit and its current usage.</summary>
/// <param name="Zone">Null: all zones together.</param>
/// <param name="Tracked">The current number of entries.</param>
/// <param name="Most">The maximum number of entries.</param>
public readonly record struct ConntrackLimit(int? Zone, long Tracked, long Most);

/// <summary>Reads the limits of a datapath's connection tracker (<c>dpctl/ct-get-maxconns</c>, <c>dpctl/ct-get-limits</c>, ovs-dpctl(8)).</summary>
public static class ConntrackLimits
{
    /// <param name="datapathType">The bridge's <c>datapath_type</c>: <c>system</c> or <c>netdev</c>.</param>
    /// <param name="zones">The zones whose limits are read.</param>
    /// <returns>The limits that are set. The kernel datapath reports no global limit, because it uses the host's net.netfilter.nf_conntrack_max.</returns>
    /// <exception cref="UnixctlException">The daemon does not run.</exception>
    public static async Task<ImmutableArray<ConntrackLimit>> ReadAsync(
        UnixctlClient vswitchd, string datapathType, IReadOnlyCollection<int> zones, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        ArgumentNullException.ThrowIfNull(zones);
        var limits = ImmutableArray.CreateBuilder<ConntrackLimit>();
        if (await ConntrackDump.CountAsync(vswitchd, datapathType, cancellation).ConfigureAwait(false) is { } count
            && await CallAsync("dpctl/ct-get-maxconns").ConfigureAwait(false) is { } text
            && uint.TryParse(text.AsSpan().Trim(), NumberStyles.None, CultureInfo.InvariantCulture, out var maxEntries))
            limits.Add(new ConntrackLimit(null, count, maxEntries));
        if (zones.Count > 0 && await CallAsync("dpctl/ct-get-limits", $"zone={string.Join(',', zones)}").ConfigureAwait(false) is { } lines)
            limits.AddRange(Parse(lines));
        return limits.ToImmutable();

        async Task<string?> CallAsync(string command, params string[] arguments)
        {
            try
            {
                return await vswitchd.CallAsync(command, [ConntrackDump.DatapathOf(datapathType), .. arguments], cancellation).ConfigureAwait(false);
            }
            catch (UnixctlException exception) when (!exception.IsTransient)
            {
                // This datapath has no such limit.
                return null;
            }
        }
    }

    /// <summary>Reads lines like <c>zone=5,limit=1000,count=12</c>. A limit of 0 means unlimited.</summary>
    internal static IEnumerable<ConntrackLimit> Parse(string lines)
    {
        foreach (var line in lines.Split('\n'))
        {
            var values = line.Split(',').Select(part => part.Split('=')).Where(part => part.Length == 2)
                .ToDictionary(part => part[0], part => uint.TryParse(part[1], NumberStyles.None, CultureInfo.InvariantCulture, out var value) ? value : 0);
            if (values.TryGetValue("zone", out var zone) && values.GetValueOrDefault("limit") is > 0 and var maxEntries)
                yield return new ConntrackLimit((int)zone, values.GetValueOrDefault("count"), maxEntries);
        }
    }
}
