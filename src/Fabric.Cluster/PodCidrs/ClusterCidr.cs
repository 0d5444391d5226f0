using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>A range that is divided into the nodes' pod CIDRs, each of prefix length <paramref name="NodePrefixLength"/>.</summary>
public sealed record ClusterCidr(Cidr Cidr, int NodePrefixLength) : IComparable<ClusterCidr>
{
    /// <summary>How many nodes it serves.</summary>
    public UInt128 Blocks => UInt128.One << (NodePrefixLength - Cidr.PrefixLength);

    /// <summary>Returns a validation error, or null.</summary>
    public string? Validate()
    {
        // A longer prefix leaves only the network address and the gateway.
        var maxPrefixLength = Cidr.Network.Width - 2;
        if (NodePrefixLength < Cidr.PrefixLength || NodePrefixLength > maxPrefixLength)
            return $"cluster CIDR {Cidr}: the prefix length for each node must be {Cidr.PrefixLength} to {maxPrefixLength}, not {NodePrefixLength}";
        if (NodePrefixLength - Cidr.PrefixLength > MaxSplitBits)
        {
            return $"cluster CIDR {Cidr} split into /{NodePrefixLength} gives 2^{NodePrefixLength - Cidr.PrefixLength} blocks; "
                + $"at most 2^{MaxSplitBits} are allowed";
        }
        return null;
    }

    public int CompareTo(ClusterCidr? other) => other is null ? 1 : Cidr.CompareTo(other.Cidr);

    /// <summary>
    /// Limits a range to 65,536 node blocks. With more, the search for a free block would be too slow.
    /// </summary>
    public const int MaxSplitBits = 16;

    public override string ToString() => $"{Cidr} (/{NodePrefixLength} for each node)";
}

/// <summary>How much of a cluster CIDR is used, in blocks for one node each.</summary>
/// <param name="Quarantined">The number of quarantined blocks, which only their previous owners can get.</param>
public sealed record ClusterCidrUsage(ClusterCidr Range, long Blocks, int Assigned, [property: JsonPropertyName("resting")] int Quarantined)
{
    public static ImmutableArray<ClusterCidrUsage> Of(PodCidr.State state, TimeSpan quarantine, DateTimeOffset at) =>
    [
        .. state.ClusterCidrs.Select(range => new ClusterCidrUsage(range, (long)range.Blocks,
            state.Assigned.Values.Sum(a => a.Cidrs.Count(c => range.Cidr.Contains(c))),
            state.Quarantined.Count(r => range.Cidr.Contains(r.Key) && at < r.Value.Since + quarantine))),
    ];
}
