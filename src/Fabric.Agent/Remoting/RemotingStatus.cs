using System.Collections.Immutable;
using System.Net;
using Fabric.Remoting;

namespace Fabric.Agent.Remoting;

/// <summary>This agent's status in the Akka cluster, and the members that it sees.</summary>
/// <param name="MemberSlot">
/// The agent's member slot, one of the leases that limit the cluster's size; null if all slots are taken or it has not joined yet.
/// </param>
/// <param name="IsUp">Whether it is a member.</param>
/// <param name="Fault">Why it has no contact with other agents, and the remedy.</param>
/// <param name="Members">Sorted by node name; empty for an agent that is not a member.</param>
public sealed record RemotingStatus(IPEndPoint Address, int? MemberSlot, bool IsUp, string? Fault, ImmutableArray<AgentObservation> Members)
{
    /// <summary>Whether the other agents can reach this agent, which may be a client and not a member.</summary>
    public bool IsReachable { get; init; }

    /// <inheritdoc cref="AgentClusterStatus.Partitioned"/>
    public ImmutableArray<AgentObservation> WaitingToRejoin { get; init; } = [];

    /// <summary>The other nodes with whose agents this one has no connection.</summary>
    public ImmutableArray<string> Unreachable { get; init; } = [];

    /// <summary>Connections that were refused since the agent's start.</summary>
    public ImmutableSortedDictionary<ConnectionRefusal, long> Refusals { get; init; } = ImmutableSortedDictionary<ConnectionRefusal, long>.Empty;
}
