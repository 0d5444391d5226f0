using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Agent.CniSpec;

/// <summary>A network configuration that passed every check.</summary>
/// <param name="CniVersion">The version to answer in: the configuration's, or the highest supported of its
/// cniVersions.</param>
/// <param name="Network">The key <c>name</c>: the CNI network's name.</param>
/// <param name="MtuBytes">0 selects the network's default MTU.</param>
/// <param name="Ipam">Null: Fabric assigns the addresses.</param>
/// <param name="Mac">The requested MAC; runtimeConfig.mac wins over args.cni.mac, which wins over CNI_ARGS.</param>
/// <param name="Ips">The requested addresses; runtimeConfig.ips wins over args.cni.ips, which wins over CNI_ARGS.</param>
/// <param name="PrevResult">Null if there is none, and for DEL, GC and STATUS also if it can't be read.</param>
/// <param name="Digest">Identifies the settings that an attachment depends on; see <see cref="ConfigurationDigest"/>.</param>
/// <param name="Raw">The bytes from stdin, which delegated plugins receive unchanged.</param>
/// <param name="VirtualNetwork">The key <c>network</c>; null for the default network.</param>
/// <param name="HasNetworkKey">The key <c>network</c> is present, <c>default</c> included.</param>
/// <param name="Annotations">The settings that come from the pod's annotations.</param>
public sealed record CniConfiguration(
    string CniVersion,
    NetworkName Network,
    string Type,
    string AgentSocket,
    int MtuBytes,
    CniIpam? Ipam,
    MacAddress? Mac,
    ImmutableArray<IpAddress> Ips,
    CniDns Dns,
    CniResult? PrevResult,
    string Digest,
    ReadOnlyMemory<byte> Raw,
    NetworkName? VirtualNetwork = null,
    bool HasNetworkKey = false,
    AppliedAnnotations Annotations = AppliedAnnotations.None)
{
    /// <summary>
    /// The settings that another plugin's <see cref="ConfigurationReader"/> has read from its own keys; null if Fabric's plugin serves the call.
    /// </summary>
    public object? Extension { get; init; }

    /// <summary>Whether the IPAM plugin's gateway gets the default route where the plugin's answer has none: k-vswitch's <c>isDefaultGateway</c>.</summary>
    public bool IsDefaultGateway { get; init; }

    /// <summary>The host ports and the bandwidth that the runtime asks for.</summary>
    public RuntimeConfig Runtime { get; init; } = RuntimeConfig.None;
}

/// <summary>The IPAM plugin that the configuration selects.</summary>
/// <param name="Type">The plugin's file name.</param>
/// <param name="Raw">The <c>ipam</c> object, unchanged; its other keys are the plugin's.</param>
public sealed record CniIpam(string Type, string Raw);
