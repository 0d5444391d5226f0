using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary><c>/v1/mesh</c>: where this node sends packets for other nodes' pods.</summary>
/// <param name="Vteps">This node's tunnel endpoint addresses.</param>
/// <param name="PodCidrs">This node's pod CIDRs.</param>
/// <param name="Overlay">Null until the bridge is configured.</param>
public sealed record MeshResult(
    DateTimeOffset At,
    NodeName Node,
    string? Overlay,
    Vni? Vni,
    ImmutableArray<IpAddress> Vteps,
    ImmutableArray<Cidr> PodCidrs,
    ImmutableArray<PeerEntry> Peers,
    AsOfInfo? AsOf = null) : ExtensibleResult, IPointInTimeResult;

/// <summary>The path to one peer.</summary>
/// <param name="State">The peer's membership state; "open" when membership is not known.</param>
/// <param name="Bfd">The path's BFD state: <c>up</c>, <c>down</c>, <c>init</c>, <c>admin_down</c> or <c>starting</c>; null if BFD is off.</param>
/// <param name="Since">When a peer that is not up got its state. Otherwise when the path last changed; null if that precedes the journal.</param>
public sealed record PeerEntry(
    NodeName Peer, string PeerUid, ImmutableArray<IpAddress> Vteps, ImmutableArray<Cidr> PodCidrs, string State, DateTimeOffset? Since,
    string? Bfd = null) : ExtensibleResult;
