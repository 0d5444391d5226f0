using System.Collections.Immutable;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Entities;
using Fabric.Messages;

namespace Fabric.Routing;

/// <summary>Which peers this node reaches without encapsulation: the projection of its <see cref="RoutingChanged"/> events.</summary>
/// <param name="Paths">By the peers' pod CIDRs. A CIDR that is missing has not been probed yet, and is tunneled.</param>
public sealed record RoutingState(RoutingMode Mode, ImmutableSortedDictionary<Cidr, PeerRoute> Paths) : IPeerPathSource
{
    public static RoutingState Empty { get; } = new(RoutingMode.Tunnel, ImmutableSortedDictionary<Cidr, PeerRoute>.Empty);

    (string Name, JsonTypeInfo Type)? IStateSlice.SnapshotProperty => ("routing", RoutingStateJson.Default.RoutingState);

    IStateSlice IStateSlice.Apply(IEvent e) => e is RoutingChanged change
        ? new RoutingState(change.Mode, Paths.RemoveRange(change.RemovedPaths).SetItems(change.Paths.Select(p => KeyValuePair.Create(p.PodCidr, p))))
        : this;

    PersistenceId? IPeerPathSource.PathStream(NodeName node) => RoutingChanged.Stream(node);

    /// <summary>The probed path to a peer's pod CIDR; null if there is none, or if it was probed while another node had the CIDR.</summary>
    public PeerRoute? PathTo(NodeName peer, Cidr podCidr) => Paths.GetValueOrDefault(podCidr) is { } path && path.Peer == peer ? path : null;

    public bool IsDirect(NodeName peer, Cidr podCidr) => PathTo(peer, podCidr)?.Kind == PathKind.Direct;

    /// <inheritdoc cref="PeerRoute.CarriesPrefixes"/>
    public bool CarriesPrefixes(TunnelEvent.TunnelOpened peer, bool isV6) =>
        peer.PodCidrs.Any(cidr => cidr.IsV6 == isV6 && PathTo(peer.Peer, cidr)?.CarriesPrefixes == true);
}

public static class RoutingStateSlice
{
    extension(NodeState state)
    {
        public RoutingState Routing => state.Slice<RoutingState>();
    }
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase)]
[JsonSerializable(typeof(RoutingState))]
internal sealed partial class RoutingStateJson : JsonSerializerContext;
