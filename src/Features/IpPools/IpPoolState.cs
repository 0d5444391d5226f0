using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools;

/// <summary>The PodIPPools and their routes as this node knows them: a projection of its <see cref="IpPoolsChanged"/> events.</summary>
public sealed class IpPoolState : IRoutedPrefixSource
{
    [JsonConstructor]
    public IpPoolState(ImmutableArray<IpPool> pools, IEnumerable<RoutedPrefix> routes)
        : this(pools, routes.Aggregate(RoutedPrefixes.Empty, (all, route) => all.Add(route)))
    {
    }

    private IpPoolState(ImmutableArray<IpPool> pools, RoutedPrefixes prefixes) => (Pools, Prefixes) = (pools, prefixes);

    public static IpPoolState Empty { get; } = new([], RoutedPrefixes.Empty);

    /// <summary>Sorted by name. The array stays the same until a pool changes.</summary>
    public ImmutableArray<IpPool> Pools { get; }

    public IEnumerable<RoutedPrefix> Routes => Prefixes.All.Values;

    [JsonIgnore]
    public RoutedPrefixes Prefixes { get; }

    string IRoutedPrefixSource.StreamKind => IpPoolsChanged.StreamKind;

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => ("ipPools", IpPoolJson.Default.IpPoolState);

    public IStateSlice Apply(IEvent e)
    {
        if (e is not IpPoolsChanged change)
            return this;
        var pools = change.Pools.IsEmpty && change.RemovedPools.IsEmpty
            ? Pools
            : [.. change.Pools.Concat(Pools).ExceptBy(change.RemovedPools, pool => pool.Name).OrderBy(pool => pool.Name, StringComparer.Ordinal)];
        var kept = change.Withdrawn.Aggregate(Prefixes, (all, route) => all.Remove(route.Prefix));
        return new IpPoolState(pools, change.Routed.Aggregate(kept, (all, route) => all.Add(route)));
    }
}

public static class IpPoolStateSlice
{
    extension(NodeState state)
    {
        public IpPoolState IpPools => state.Slice<IpPoolState>();
    }
}
