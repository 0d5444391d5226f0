using System.Collections.Immutable;
using System.Net;
using Fabric.Remoting;

namespace Fabric.Agent.Remoting;

/// <summary>Where this agent stands in the cluster of agents, and whom it sees there.</summary>
/// <param name="Seat">Null without one: all are taken, or it has not joined yet.</param>
/// <param name="IsUp">Whether it is a member.</param>
/// <param name="Fault">Why it is none, once it has tried for a while.</param>
/// <param name="Members">In the order of the nodes' names; empty for an agent that is no member.</param>
public sealed record RemotingStatus(IPEndPoint Address, int? Seat, bool IsUp, string? Fault, ImmutableArray<AgentObservation> Members)
{
    /// <summary>Whether the others hear of this agent, which may be no member.</summary>
    public bool IsHeard { get; init; }

    /// <summary>Connections that were refused since the agent's start.</summary>
    public ImmutableSortedDictionary<Refusal, long> Refusals { get; init; } = ImmutableSortedDictionary<Refusal, long>.Empty;
}
