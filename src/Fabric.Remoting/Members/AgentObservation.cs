using System.Collections.Immutable;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>One agent of the cluster, as Akka on another agent sees it.</summary>
/// <param name="Address">By which it can be asked (<see cref="RemoteAnswer"/>).</param>
/// <param name="Status">In Akka's words: joining, weaklyup, up, leaving, exiting or down.</param>
/// <param name="UnreachableFrom">The nodes whose heartbeats it does not answer, in the order of their names.</param>
/// <param name="Since">When status or reachability last changed, by the clock of the agent that tells.</param>
public sealed record AgentObservation(
    string Node, Address Address, int Seat, bool IsControl, string Status, ImmutableArray<string> UnreachableFrom, DateTimeOffset Since)
{
    /// <summary>What its release reads (<see cref="Messages.FormatLevel"/>).</summary>
    public int Format { get; init; }

    public bool IsReachable => UnreachableFrom.IsEmpty;
}
