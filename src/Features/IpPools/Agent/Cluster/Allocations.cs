using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;
using Fabric.Cluster;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>The state of <see cref="IpAllocator"/>.</summary>
/// <param name="Quarantined">The blocks (per-node CIDRs) of removed nodes, which are withheld from reuse for a while.</param>
/// <param name="Claims">The PodIPClaims, by NAMESPACE/NAME.</param>
/// <param name="LastClaimed">The newest claim's address in each subnet. The next one follows it, so that a released address is not reused soon.</param>
public sealed record Allocations(
    ImmutableSortedDictionary<string, IpPool> Pools,
    ImmutableSortedDictionary<Cidr, BlockOwner> Blocks,
    ImmutableSortedDictionary<Cidr, BlockRelease> Quarantined,
    ImmutableSortedDictionary<string, IpClaim> Claims,
    ImmutableSortedDictionary<Cidr, IpAddress> LastClaimed)
{
    private ImmutableDictionary<IpAddress, string>? _claimByAddress;

    public static Allocations Empty { get; } = new(ImmutableSortedDictionary<string, IpPool>.Empty, ImmutableSortedDictionary<Cidr, BlockOwner>.Empty,
        ImmutableSortedDictionary<Cidr, BlockRelease>.Empty, ImmutableSortedDictionary<string, IpClaim>.Empty,
        ImmutableSortedDictionary<Cidr, IpAddress>.Empty);

    // The order must be ordinal after reading a snapshot too.
    public ImmutableSortedDictionary<string, IpPool> Pools { get; init; } = Pools.WithComparers(StringComparer.Ordinal);

    public ImmutableSortedDictionary<string, IpClaim> Claims
    {
        get;
        init => (field, _claimByAddress) = (value, null);
    } = Claims.WithComparers(StringComparer.Ordinal);

    /// <summary>The key of the claim that has each address. Derived from <see cref="Claims"/>, so snapshots omit it.</summary>
    internal ImmutableDictionary<IpAddress, string> ClaimByAddress => _claimByAddress ??= ImmutableDictionary<IpAddress, string>.Empty
        .SetItems(Claims.SelectMany(claim => claim.Value.Addresses, (claim, address) => KeyValuePair.Create(address, claim.Key)));

    /// <summary>Sets or removes a claim. It keeps <see cref="ClaimByAddress"/> up to date if that is in use, so that it need not be built again.</summary>
    internal Allocations WithClaim(string key, IpClaim? claim)
    {
        var next = this with { Claims = claim is null ? Claims.Remove(key) : Claims.SetItem(key, claim) };
        next._claimByAddress = _claimByAddress?.RemoveRange(Claims.GetValueOrDefault(key)?.Addresses ?? [])
            .SetItems((claim?.Addresses ?? []).Select(address => KeyValuePair.Create(address, key)));
        return next;
    }

    /// <summary>A pool's subnets with their allocated and quarantined blocks. A pool has either blocks or claims, so claims need not be considered.</summary>
    public AddressSpace AddressSpaceOf(IpPool pool) =>
        new(pool.Subnets, BlocksOf(pool.Name).Select(block => (block.Key, block.Value.Node.Node)), Quarantined, []);

    public IEnumerable<KeyValuePair<Cidr, BlockOwner>> BlocksOf(string pool) => Blocks.Where(block => block.Value.Pool == pool);

    public IEnumerable<KeyValuePair<string, IpClaim>> ClaimsOf(string pool) => Claims.Where(claim => claim.Value.Pool == pool);

    /// <summary>The blocks and the addresses of bound claims, each with its node's uid.</summary>
    public IEnumerable<(RoutedPrefix Route, string NodeUid)> Routes() =>
        Blocks.Select(block => (new RoutedPrefix(block.Key, block.Value.Node.Node, block.Value.Pool), block.Value.Node.Uid))
            .Concat(Claims.SelectMany(claim => claim.Value.Routes(claim.Key)));
}

public sealed record BlockOwner(string Pool, NodeRef Node);

public sealed record ClaimBinding(NodeRef Node, PodRef Pod);

/// <summary>The addresses that are reserved for a PodIPClaim, and the pod that uses them.</summary>
/// <param name="Addresses">At most one of each family, IPv4 first.</param>
/// <param name="Generation">Grows with each binding, so that a late request to end an earlier one does nothing.</param>
/// <param name="Binding">Null while no pod has the addresses.</param>
public sealed record IpClaim(string Pool, ImmutableArray<IpAddress> Addresses, ClaimOwner? Owner = null, long Generation = 0, ClaimBinding? Binding = null)
{
    /// <summary>A claim's MAC address. Derived from the key, so that it survives even the loss of the claim. The derivation must never change.</summary>
    public static MacAddress MacOf(string key) =>
        MacAddress.LocallyAdministered(BitConverter.ToUInt64(SHA256.HashData(Encoding.UTF8.GetBytes($"PodIPClaim {key}"))));

    /// <summary>The routes of a bound claim, each with its node's uid.</summary>
    public IEnumerable<(RoutedPrefix Route, string NodeUid)> Routes(string key) => Binding is not { Node: var node } ? []
        : Addresses.Select(address => (new RoutedPrefix(new Cidr(address, address.Width), node.Node, Pool, key), node.Uid));

    // Records compare immutable arrays by reference.
    public bool Equals(IpClaim? other) => other is not null && Addresses.SequenceEqual(other.Addresses)
        && (Pool, Owner, Generation, Binding) == (other.Pool, other.Owner, other.Generation, other.Binding);

    public override int GetHashCode() => HashCode.Combine(Pool, Generation);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull)]
[JsonSerializable(typeof(Allocations))]
internal sealed partial class AllocationsJson : JsonSerializerContext;
