using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary><c>/v1/ips</c>: this node's address pools and their allocations.</summary>
/// <param name="Ordering">The journal position of the newest event that the result includes.</param>
public sealed record IpsResult(DateTimeOffset At, NodeName Node, long Ordering, ImmutableArray<PoolEntry> Pools, AsOfInfo? AsOf = null)
    : IPointInTimeResult;

/// <summary>One address pool.</summary>
/// <param name="Cidr">The pool's block: the CIDR that it allocates from. Null until the cluster has assigned one to the node.</param>
/// <param name="Used">The number of allocated addresses, including those from a previous block.</param>
/// <param name="Free">The number of addresses that can be allocated now, capped at <see cref="long.MaxValue"/>.</param>
/// <param name="Quarantined">The number of quarantined addresses. They were released recently, so the pool prefers others.</param>
/// <param name="Addresses">The allocated and quarantined addresses, sorted.</param>
public sealed record PoolEntry(
    PersistenceId Pool, Cidr? Cidr, int Used, long Free, [property: JsonPropertyName("resting")] int Quarantined, ImmutableArray<AddressEntry> Addresses)
{
    /// <summary>All blocks; null unless there are several.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ImmutableArray<Cidr>? Blocks { get; init; }
}

/// <summary>One address of a pool.</summary>
/// <param name="State"><c>used</c>, or <c>resting</c> for a quarantined address.</param>
/// <param name="Owner">The owner; null for a quarantined address.</param>
/// <param name="Since">When the address was allocated or released; null when the journal does not reach back that far.</param>
public sealed record AddressEntry(
    IpAddress Address, string State, [property: JsonPropertyName("holder")] AttachmentId? Owner, PodRef? Pod, DateTimeOffset? Since);
