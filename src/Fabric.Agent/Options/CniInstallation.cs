using System.Collections.Immutable;

namespace Fabric.Agent.Options;

/// <summary>Where the agent puts the CNI binary and its configuration on the host.</summary>
/// <param name="Binary">The <c>fabric-cni</c> to copy.</param>
/// <param name="BinDir">The runtime's plugin directory; null installs no binary.</param>
/// <param name="ConfDir">The runtime's configuration directory; null installs no configuration.</param>
/// <param name="ConfName">The configuration's file name. Runtimes use the first file by name.</param>
/// <param name="HasCompatibilityNames">
/// Whether to install the binary also under the plugin names that configurations of ovs-cni, Linen, ovn4nfv and k-vswitch use.
/// </param>
public sealed record CniInstallation(string Binary, string? BinDir, string? ConfDir, string ConfName, bool HasCompatibilityNames)
{
    /// <summary>A directory of third-party plugins, each installed unless the runtime's directory has one of that name. It need not exist.</summary>
    public string? ThirdPartyPluginsDir { get; init; }

    /// <summary>The binary's paths on the host.</summary>
    public ImmutableArray<string> Binaries => BinDir is null
        ? []
        : [.. Names.Select(n => Path.Combine(BinDir, n))];

    public string? Configuration => ConfDir is null ? null : Path.Combine(ConfDir, ConfName);

    private ImmutableArray<string> Names => HasCompatibilityNames
        ? ["fabric-cni", "ovs", "ovs-mirror-producer", "ovs-mirror-consumer", "linen", "ovn4nfvk8s-cni", "k-vswitch-cni"]
        : ["fabric-cni"];
}
