using System.Collections.Immutable;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>One agent of the cluster, as Akka on another agent sees it.</summary>
/// <param name="Address">The address for requests to the agent (<see cref="RemoteRequest"/>).</param>
/// <param name="Slot">The number of the agent's membership lease.</param>
/// <param name="IsControl">Whether the agent counts in the split brain resolver's majority, and may run the singletons.</param>
/// <param name="Status">Akka's member status: joining, weaklyup, up, leaving, exiting or down. Or <see cref="Waiting"/>.</param>
/// <param name="UnreachableFrom">The nodes whose heartbeats the agent does not answer, sorted by name.</param>
/// <param name="Since">When the status or reachability last changed, by the observing agent's clock.</param>
public sealed record AgentObservation(
    string Node, Address Address, int Slot, bool IsControl, string Status, ImmutableArray<string> UnreachableFrom, DateTimeOffset Since)
{
    /// <summary>The status of an agent that stays out of the cluster until a partition has healed.</summary>
    public const string Waiting = "waiting";

    /// <summary>A majority of the nine members that monitor each member in a large cluster.</summary>
    private const int MonitorMajority = 5;

    /// <summary>The highest version of the stored data that the agent's release can read (<see cref="Messages.FormatLevel"/>).</summary>
    public int Format { get; init; }

    public bool IsReachable => UnreachableFrom.IsEmpty;

    /// <summary>Whether a node's requests to this agent would fail. In a partial partition, the other nodes still reach it.</summary>
    public bool IsUnreachableFrom(string node) =>
        Node != node && (UnreachableFrom.Contains(node) || Status != Waiting && UnreachableFrom.Length >= MonitorMajority);

    /// <summary>The other nodes that a node does not reach, or that do not reach it, sorted by name.</summary>
    public static ImmutableArray<string> DisconnectedFrom(string node, IEnumerable<AgentObservation> agents) =>
        [.. agents.SelectMany(a => a.DisconnectedPeersOf(node)).Except([node]).Order(StringComparer.Ordinal)];

    private ImmutableArray<string> DisconnectedPeersOf(string node)
    {
        if (Node == node)
            return UnreachableFrom;
        return IsUnreachableFrom(node) ? [Node] : [];
    }
}
