using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>How this node's packets travel to the pods of another node.</summary>
/// <param name="Name">A description for messages, such as <c>the tunnel</c>.</param>
/// <param name="IsTunneled">False if the host routes them without encapsulation.</param>
public sealed record PeerPath(string Name, bool IsTunneled)
{
    /// <summary>The path to every peer, unless a feature changes it.</summary>
    public static PeerPath Tunnel { get; } = new("the tunnel", IsTunneled: true);

    public static PeerPath Direct { get; } = new("the direct route", IsTunneled: false);

    /// <summary>Whether packets to a peer's pod CIDR leave without encapsulation.</summary>
    public static bool IsDirect(NodeState state, NodeName peer, Cidr podCidr) =>
        !IsTunnelRequired(state) && SourcesOf(state).Any(source => source.IsDirect(peer, podCidr));

    /// <summary>Whether the node neither sends nor accepts packets without encapsulation.</summary>
    public static bool IsTunnelRequired(NodeState state) => SourcesOf(state).Any(source => source.RequiresTunnel);

    /// <summary>Whether any packet to a peer may take the tunnel, and must therefore fit its MTU.</summary>
    public static bool IsTunnelUsed(NodeState state, bool areAllPeersDirect) => !areAllPeersDirect || SourcesOf(state).Any(source => source.UsesTunnel);

    /// <summary>The streams of a node's journal with the <see cref="IPeerPathEvent"/>s.</summary>
    public static IEnumerable<PersistenceId> StreamsOf(NodeName node) =>
        SourcesOf(NodeState.Initial).Select(source => source.PathStream(node)).OfType<PersistenceId>().Select(ClusterObserver.Id);

    private static IEnumerable<IPeerPathSource> SourcesOf(NodeState state) => state.Slices.OfType<IPeerPathSource>();
}

/// <summary>A feature's state that affects whether traffic to peers is tunneled. <see cref="PeerPath"/> combines that of all features.</summary>
public interface IPeerPathSource : IStateSlice
{
    /// <summary>Whether it forbids direct paths.</summary>
    bool RequiresTunnel => false;

    /// <summary>Whether it sends packets of its own through the tunnel, also to peers with a direct path.</summary>
    bool UsesTunnel => false;

    bool IsDirect(NodeName peer, Cidr podCidr) => false;

    /// <summary>Its stream with the events that change <see cref="IsDirect"/>; null if it has none.</summary>
    PersistenceId? PathStream(NodeName node) => null;
}

/// <summary>An event that changes which peers have a direct path.</summary>
public interface IPeerPathEvent : IEvent
{
    /// <summary>Null if it may concern any peer.</summary>
    IEnumerable<NodeName>? AffectedPeers();
}
