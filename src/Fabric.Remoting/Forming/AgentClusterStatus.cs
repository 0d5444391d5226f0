using System.Collections.Immutable;
using Akka.Actor;

namespace Fabric.Remoting;

/// <summary>An agent's own state in the Akka cluster, and that of the others according to their member slots (leases in the cluster store).</summary>
/// <param name="System">The current actor system; null while a downed one is being replaced.</param>
/// <param name="Slot">The member slot; null if the agent has none.</param>
/// <param name="Epoch">The generation number of the cluster in which the agent is up; 0 if there is none.</param>
/// <param name="Members">The addresses of the agents that are up.</param>
public sealed record AgentClusterStatus(ActorSystem? System, int? Slot, long Epoch, ImmutableArray<Address> Members)
{
    /// <summary>The nodes of the control members, which decide which side survives a partition and may run the singletons. In slot order.</summary>
    public ImmutableArray<string> ControlNodes { get; init; } = [];

    /// <summary>The nodes whose agents renew a slot, but are not members of this agent's cluster.</summary>
    public ImmutableArray<string> NonMembers { get; init; } = [];

    /// <summary>The agents that stay out of the cluster because of a partition.</summary>
    public ImmutableArray<AgentObservation> Partitioned { get; init; } = [];

    /// <summary>Whether this agent stays out of the cluster because of a partition.</summary>
    public bool IsPartitioned { get; init; }

    public bool IsUp => Epoch > 0;

    /// <summary>Whether the agent reaches the cluster through a member.</summary>
    public bool IsClient => Slot is null || IsPartitioned;

    private ImmutableArray<ObservedSlot> Slots { get; init; } = [];

    /// <summary>The address in a node's slot, or null. Expired slots count too, because none is renewed while the store is unavailable.</summary>
    public Address? AddressOf(string node) =>
        Slots.Where(s => s.Record?.Node == node).MaxBy(s => s.IsAlive)?.Record!.Address is { } address ? Address.Parse(address) : null;

    /// <param name="members">The members in this agent's gossip.</param>
    internal AgentClusterStatus WithSnapshot(ClusterSnapshot snapshot, MemberSlotSelector slots, ImmutableArray<AgentObservation> members)
    {
        var running = snapshot.Slots.Where(s => s is { IsAlive: true, Record.Address: not null }).Select(s => (s.Number, Record: s.Record!)).ToList();
        var up = running.FindAll(s => s.Record.Epoch > 0);
        return this with
        {
            Slots = snapshot.Slots,
            Members = [.. up.Select(s => Address.Parse(s.Record.Address))],
            ControlNodes = [.. up.Where(s => slots.IsControl(s.Number)).Select(s => s.Record.Node)],
            NonMembers = [.. running.Where(s => !s.Record.HasLongLease).Select(s => s.Record.Node).Except(members.Select(m => m.Node))],
            Partitioned =
            [
                .. running.Where(s => s.Record.Partition is { Nodes.IsDefaultOrEmpty: false }).Select(s => new AgentObservation(
                    s.Record.Node, Address.Parse(s.Record.Address), s.Number, slots.IsControl(s.Number), AgentObservation.Waiting,
                    s.Record.Partition!.Nodes, s.Record.Partition.Since)),
            ],
        };
    }

    internal bool IsSame(AgentClusterStatus other) => (System, Slot, Epoch, IsPartitioned) == (other.System, other.Slot, other.Epoch, other.IsPartitioned)
        && Members.SequenceEqual(other.Members) && ControlNodes.SequenceEqual(other.ControlNodes) && NonMembers.SequenceEqual(other.NonMembers)
        && Partitioned.SelectMany(a => a.UnreachableFrom.Prepend(a.Node)).SequenceEqual(other.Partitioned.SelectMany(a => a.UnreachableFrom.Prepend(a.Node)));
}
