using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.IpPools;

[JsonConverter(typeof(JsonStringEnumConverter<PoolAllocation>))]
public enum PoolAllocation
{
    /// <summary>Nodes take blocks, and assign addresses from them.</summary>
    Blocks,

    /// <summary>Each address belongs to a PodIPClaim, and is routed to the node of its pod.</summary>
    Persistent,
}

/// <summary>The pods that may use a pool, and when they get it. Selectors are written as for kubectl; an empty one selects all.</summary>
/// <param name="Overflow">Whether pods get it automatically only when their node's pod CIDR is full.</param>
public sealed record PoolSelection(
    [property: Redact(Sensitive.Selector)] string Namespaces = "",
    [property: Redact(Sensitive.Selector)] string Pods = "",
    [property: Redact(Sensitive.Selector)] string Nodes = "",
    bool AutoAssign = true,
    bool Overflow = false,
    int Priority = 0);

/// <summary>A valid PodIPPool.</summary>
public sealed record IpPool(
    [property: Redact(Sensitive.Name)] string Name, PoolAllocation Allocation,
    ImmutableArray<NetworkSubnet> Subnets, PoolSelection Selection, bool Masquerade)
{
    /// <summary>The pool's IP families: false for IPv4, which comes first, and true for IPv6.</summary>
    public IEnumerable<bool> Families() => Subnets.Select(subnet => subnet.Cidr.IsV6).Distinct().Order();

    public NetworkSubnet? SubnetOf(IpAddress address) => Subnets.FirstOrDefault(subnet => subnet.Cidr.Contains(address));

    // Records compare immutable arrays by reference.
    public bool Equals(IpPool? other) => other is not null && Subnets.SequenceEqual(other.Subnets)
        && (Name, Allocation, Selection, Masquerade) == (other.Name, other.Allocation, other.Selection, other.Masquerade);

    public override int GetHashCode() => HashCode.Combine(Name, Allocation);

    public override string ToString() => $"PodIPPool {Name} ({string.Join(", ", Subnets.Select(subnet => subnet.Cidr))})";
}
