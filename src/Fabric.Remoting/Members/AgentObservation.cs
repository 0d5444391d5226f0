using System.Collections.Immutable;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>One agent of the cluster, as Akka on another agent sees it.</summary>
/// <param name="Address">The address for requests to the agent (<see cref="RemoteAnswer"/>).</param>
/// <param name="Status">Akka's member status: joining, weaklyup, up, leaving, exiting or down.</param>
/// <param name="UnreachableFrom">The nodes whose heartbeats the agent does not answer, sorted by name.</param>
/// <param name="Since">When the status or reachability last changed, by the observing agent's clock.</param>
public sealed record AgentObservation(
    string Node, Address Address, int Seat, bool IsControl, string Status, ImmutableArray<string> UnreachableFrom, DateTimeOffset Since)
{
    /// <summary>The format level that the agent's release can read (<see cref="Messages.FormatLevel"/>).</summary>
    public int Format { get; init; }

    public bool IsReachable => UnreachableFrom.IsEmpty;
}
