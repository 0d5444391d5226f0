using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>What <c>fabric-node check</c> prints for <c>fabric check</c>.</summary>
/// <param name="Underlay">Null if the options are invalid, or the node has no underlay address.</param>
public sealed record NodeReport(ImmutableArray<CheckResult> Results, NodeUnderlay? Underlay)
{
    /// <summary>One for each IP family of the underlay.</summary>
    public ImmutableArray<NeighborTable> NeighborTables { get; init; } = [];
}

/// <summary>The kernel's table of ARP or neighbor discovery entries, which the node and all its pods share.</summary>
/// <param name="Limit">The value of <c>gc_thresh3</c>.</param>
/// <param name="Subnet">Each node in this subnet uses one entry.</param>
public sealed record NeighborTable(int Limit, Cidr Subnet);

/// <summary>How the agent would use the node's network.</summary>
/// <param name="PacketBytes">The size of a tunnel packet that carries a pod's largest packet.</param>
/// <param name="OverlayPort">0 for GRE.</param>
/// <param name="AgentPort">The TCP port for other agents; 0 if there is none.</param>
/// <param name="OtherPorts">The TCP ports of metrics and health checks.</param>
public sealed record NodeUnderlay(
    ImmutableArray<IpAddress> Addresses, int PacketBytes, int OverheadBytes, int OverlayPort, int AgentPort, ImmutableArray<int> OtherPorts)
    : ExtensibleResult;

/// <summary>UDP ports that a feature needs between all nodes.</summary>
/// <param name="checkName">The name of the result in <c>fabric check</c>.</param>
/// <param name="propertyName">The JSON property of <see cref="NodeUnderlay"/> that lists the ports. Its value is null while the feature is off.</param>
public abstract class UdpPortSet(string checkName, string propertyName) : IContribution
{
    public string CheckName => checkName;

    public ResultProperty<int[]> Ports => new(propertyName, CheckJson.Default.Int32Array);
}

/// <summary>What <c>fabric-node dry-run</c> prints: how this version would change a node's bridge.</summary>
/// <param name="From">The version of the agent that wrote the journal last.</param>
/// <param name="Connections">How many connections were evaluated with the old and the new flows.</param>
public sealed record DryRunReport(
    string From, string To, int Flows, ImmutableArray<string> Removed, ImmutableArray<string> Added, int Connections, ImmutableArray<VerdictChange> Verdicts)
{
    /// <summary>Whether the agent would also add flows for each Service, which the journal does not know yet.</summary>
    public bool OmitsServices { get; init; }
}

/// <param name="IsNewlyBlocked">Whether the upgrade would block a connection that works now.</param>
public sealed record VerdictChange(string Connection, string Before, string After, [property: JsonPropertyName("isCut")] bool IsNewlyBlocked);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(NodeReport))]
[JsonSerializable(typeof(int[]))]
[JsonSerializable(typeof(JsonElement))]
[JsonSerializable(typeof(DryRunReport))]
public sealed partial class CheckJson : JsonSerializerContext;
