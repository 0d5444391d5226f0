using System.Collections.Immutable;

namespace Fabric.Messages;

/// <summary><c>/v1/mesh</c>: where this node sends packets for other nodes' pods.</summary>
/// <param name="Vteps">This node's own.</param>
/// <param name="PodCidrs">This node's own.</param>
/// <param name="Overlay">Null until the bridge is configured.</param>
public sealed record MeshAnswer(
    DateTimeOffset At,
    NodeName Node,
    string? Overlay,
    Vni? Vni,
    ImmutableArray<IpAddress> Vteps,
    ImmutableArray<Cidr> PodCidrs,
    ImmutableArray<PeerEntry> Peers,
    AsOfAnswer? AsOf = null) : ExtensibleAnswer, IMomentAnswer;

/// <summary>The way to one peer.</summary>
/// <param name="State">The peer's membership state; "open" when membership is not known.</param>
/// <param name="Bfd">
/// What BFD says of the path: <c>up</c>, <c>down</c>, <c>init</c>, <c>admin_down</c> or <c>starting</c>; null where it is off.
/// </param>
/// <param name="Since">When the way to the peer last changed; null when the journal does not reach back that far.</param>
public sealed record PeerEntry(
    NodeName Peer, string PeerUid, ImmutableArray<IpAddress> Vteps, ImmutableArray<Cidr> PodCidrs, string State, DateTimeOffset? Since,
    string? Bfd = null) : ExtensibleAnswer;
