using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary><c>/v1/addresses</c>: the cluster's virtual IPs and the nodes that announce them, as known to this node.</summary>
/// <param name="Node">The node whose agent or journal provides the result.</param>
/// <param name="Cluster">
/// The connection to the cluster store, which shows how current the result is. Null without a cluster store, and for the past.
/// </param>
/// <param name="Pools">The active pools, by name.</param>
/// <param name="Addresses">The allocated and quarantined addresses, sorted.</param>
/// <param name="Nodes">The members, by name; null: it is not known which nodes may announce addresses.</param>
public sealed record AddressesResult(
    DateTimeOffset At, NodeName Node, ClusterStoreInfo? Cluster, ImmutableArray<ClusterPoolEntry> Pools, ImmutableArray<ClusterAddressEntry> Addresses,
    ImmutableArray<AddressNodeEntry>? Nodes = null, AsOfInfo? AsOf = null) : IPointInTimeResult;

/// <param name="Ranges">Each as FIRST-LAST.</param>
/// <param name="Free">The number of addresses available now, excluding quarantined ones; at most <see cref="long.MaxValue"/>.</param>
public sealed record ClusterPoolEntry(string Pool, ImmutableArray<AddressRange> Ranges, int Used, [property: JsonPropertyName("resting")] int Quarantined, long Free);

/// <param name="Pool">The pool that the address was allocated from.</param>
/// <param name="State"><c>used</c>, or <c>resting</c> for a quarantined address.</param>
/// <param name="Owner">The current or last owner.</param>
/// <param name="Since">When it was allocated or released.</param>
/// <param name="Assignment">Null: it has no owner, or its assignment has not been decided or received yet.</param>
public sealed record ClusterAddressEntry(
    IpAddress Address, string Pool, string State, [property: JsonPropertyName("holder")] AddressOwner Owner, DateTimeOffset Since,
    [property: JsonPropertyName("place")] AssignmentEntry? Assignment = null);

/// <summary>The node that announces an address.</summary>
/// <param name="Node">The announcing node; null if there is none.</param>
/// <param name="Reason">Why this node was chosen, or why none was.</param>
/// <param name="Candidates">The only nodes that may announce it, as <c>externalTrafficPolicy: Local</c> requires; null: all eligible nodes.</param>
public sealed record AssignmentEntry(
    NodeName? Node, string Reason, DateTimeOffset Since, [property: JsonPropertyName("among")] ImmutableArray<NodeName>? Candidates);

/// <param name="State">ready: it can announce addresses; failed: it can't now; barred: it may not.</param>
/// <param name="Addresses">How many addresses it announces.</param>
/// <param name="Reason">Why it does not announce addresses; null if it is ready.</param>
/// <param name="Since">When it failed; null if it did not.</param>
public sealed record AddressNodeEntry(NodeName Node, string State, int Addresses, string? Reason, DateTimeOffset? Since);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(AddressesResult))]
public sealed partial class VirtualIpResultJson : JsonSerializerContext;
