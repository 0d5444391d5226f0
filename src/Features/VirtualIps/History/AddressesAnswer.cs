using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary><c>/v1/addresses</c>: the addresses that belong to the cluster, and which nodes answer for them, as this node knows it.</summary>
/// <param name="Node">The node whose agent or journal tells it.</param>
/// <param name="Cluster">
/// The connection to the cluster store, which shows how current the answer is. Null without a cluster store, and for the past.
/// </param>
/// <param name="Pools">Those that give addresses, by name.</param>
/// <param name="Addresses">Held and resting ones, in order.</param>
/// <param name="Nodes">The members, by name; null: who may answer is not known.</param>
public sealed record AddressesAnswer(
    DateTimeOffset At, NodeName Node, ClusterAnswer? Cluster, ImmutableArray<ClusterPoolEntry> Pools, ImmutableArray<ClusterAddressEntry> Addresses,
    ImmutableArray<AddressNodeEntry>? Nodes = null, AsOfAnswer? AsOf = null) : IMomentAnswer;

/// <param name="Ranges">Each as FIRST-LAST.</param>
/// <param name="Free">Addresses that can be given now, resting ones left out; at most <see cref="long.MaxValue"/>.</param>
public sealed record ClusterPoolEntry(string Pool, ImmutableArray<AddressRange> Ranges, int Used, int Resting, long Free);

/// <param name="Pool">The pool that the address was given from.</param>
/// <param name="State">used or resting.</param>
/// <param name="Holder">Who has it, or had it last.</param>
/// <param name="Since">When it was given or came back.</param>
/// <param name="Place">Null: nobody has it, or where it is has not been decided or heard yet.</param>
public sealed record ClusterAddressEntry(
    IpAddress Address, string Pool, string State, AddressOwner Holder, DateTimeOffset Since, AssignmentEntry? Place = null);

/// <summary>Which node answers for an address.</summary>
/// <param name="Node">Null: none does.</param>
/// <param name="Reason">Why this one does, or why none does.</param>
/// <param name="Among">The only nodes that may, as <c>externalTrafficPolicy: Local</c> asks for; null: all that answer for addresses.</param>
public sealed record AssignmentEntry(
    NodeName? Node, string Reason, DateTimeOffset Since, ImmutableArray<NodeName>? Among);

/// <param name="State">ready: it can answer for addresses; failed: it can't now; barred: it may not.</param>
/// <param name="Addresses">For how many it answers.</param>
/// <param name="Reason">Why it does not answer; null if it is ready.</param>
/// <param name="Since">When it failed; null if it did not.</param>
public sealed record AddressNodeEntry(NodeName Node, string State, int Addresses, string? Reason, DateTimeOffset? Since);

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true, Converters = [typeof(Rfc3339TimeConverter)])]
[JsonSerializable(typeof(AddressesAnswer))]
public sealed partial class VirtualIpAnswerJson : JsonSerializerContext;
