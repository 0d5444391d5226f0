using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.IpPools;

/// <summary>A change of the pools, or of the nodes that their blocks and fixed addresses are routed to, as one node has applied it.</summary>
/// <param name="Pools">New and changed pools.</param>
/// <param name="Withdrawn">Applied before <paramref name="Routed"/>.</param>
public sealed record IpPoolsChanged(ImmutableArray<IpPool> Pools, [property: Redact(Sensitive.Name)] ImmutableArray<string> RemovedPools,
    ImmutableArray<RoutedPrefix> Routed, ImmutableArray<RoutedPrefix> Withdrawn) : FeatureEvent, IInterningEvent, IRoutedPrefixEvent, IBatchEvent
{
    public const string StreamKind = "node-ip-pools";

    /// <summary>The journal's string table entries for this event. They map the ID in a flow's cookie to its stream.</summary>
    [JsonIgnore]
    public ImmutableArray<(long Id, string Text)> Texts => [(CookieCause.Of(Source).Id, CookieCause.Of(Source).Text)];

    public static PersistenceId Stream(NodeName node) => new(StreamKind, node.Value);

    public override string Summarize() => JoinTruncated<string>(
    [
        .. Pools.Select(pool => $"{pool} set"),
        .. Withdrawn.Select(route => $"{NameOf(route)} is no longer routed to node {route.Node}"),
        .. Routed.Select(route => $"{NameOf(route)} is routed to node {route.Node}"),
        .. RemovedPools.Select(pool => $"PodIPPool {pool} removed"),
    ], "; ");

    /// <param name="subject">A route's prefix, or a pool's name.</param>
    public IEvent Narrow(string subject) => Narrow(route => $"{route.Prefix}" == subject) with
    {
        Pools = Pools.RemoveAll(pool => pool.Name != subject), RemovedPools = RemovedPools.RemoveAll(name => name != subject),
    } is var part && part is not { Pools: [], RemovedPools: [], Routed: [], Withdrawn: [] } ? part : this;

    /// <summary>The part of the event that has some of its routes.</summary>
    internal IpPoolsChanged Narrow(Func<RoutedPrefix, bool> isWanted) =>
        this with { Pools = [], RemovedPools = [], Routed = [.. Routed.Where(isWanted)], Withdrawn = [.. Withdrawn.Where(isWanted)] };

    internal static string NameOf(RoutedPrefix route) =>
        route.Claim is null ? $"{route.Prefix} of PodIPPool {route.Pool}" : $"{route.Prefix.Network} of PodIPClaim {route.Claim}";
}
