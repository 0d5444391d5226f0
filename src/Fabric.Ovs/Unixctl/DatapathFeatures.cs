using System.Collections.Immutable;
using System.Text.RegularExpressions;

namespace Fabric.Ovs.Unixctl;

/// <summary>What a running ovs-vswitchd and the datapath of a bridge can do (<c>version</c>, <c>dpif/set-dp-features</c>; ovs-vswitchd(8)).</summary>
/// <param name="Version">Null if the answer has no version number.</param>
/// <param name="Missing">The features that the datapath lacks, by Open vSwitch's names, such as <c>CT state NAT</c>.</param>
public sealed partial record DatapathFeatures(Version? Version, ImmutableSortedSet<string> Missing)
{
    /// <summary>Reads the version and the features from ovs-vswitchd.</summary>
    /// <exception cref="UnixctlException">It does not run, or has no such bridge.</exception>
    public static async Task<DatapathFeatures> ReadAsync(UnixctlClient vswitchd, string bridge, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(vswitchd);
        var version = await vswitchd.CallAsync("version", [], cancellation).ConfigureAwait(false);
        // Without a feature argument, the command only lists the current values. show-dp-features reports only the values at startup.
        var features = await vswitchd.CallAsync("dpif/set-dp-features", [bridge], cancellation).ConfigureAwait(false);
        return new DatapathFeatures(
            System.Version.TryParse(VersionPattern().Match(version).Value, out var number) ? number : null,
            [.. DisabledFeaturePattern().Matches(features).Select(match => match.Groups[1].Value)]);
    }

    [GeneratedRegex(@"\d+\.\d+\.\d+")]
    private static partial Regex VersionPattern();

    [GeneratedRegex(@"\((.+)\) : \[run time\]:false")]
    private static partial Regex DisabledFeaturePattern();
}
