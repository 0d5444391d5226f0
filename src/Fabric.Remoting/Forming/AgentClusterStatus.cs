using System.Collections.Immutable;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>Where an agent stands in the cluster of agents.</summary>
/// <param name="System">Null: there is none at the moment. Another one takes its place whenever it was downed.</param>
/// <param name="Seat">Null: all seats are taken, and it is no member.</param>
/// <param name="Epoch">Of the cluster that it is up in; 0: in none.</param>
/// <param name="Members">The members' addresses, according to the store.</param>
public sealed record AgentClusterStatus(ActorSystem? System, int? Seat, long Epoch, ImmutableArray<Address> Members)
{
    /// <summary>The nodes whose agents are control members by their records in the store, in the order of their seats.</summary>
    public ImmutableArray<string> ControlNodes { get; init; } = [];

    /// <summary>The nodes whose agents have a seat and are in no cluster, or in another one.</summary>
    public ImmutableArray<string> Apart { get; init; } = [];

    public bool IsUp => Epoch > 0;

    internal bool IsSame(AgentClusterStatus other) => (System, Seat, Epoch) == (other.System, other.Seat, other.Epoch)
        && Members.SequenceEqual(other.Members) && ControlNodes.SequenceEqual(other.ControlNodes) && Apart.SequenceEqual(other.Apart);
}
