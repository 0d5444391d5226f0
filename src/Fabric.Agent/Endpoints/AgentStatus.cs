using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Agent.Base;
using Fabric.Agent.Cluster;
using Fabric.Agent.Remoting;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;

namespace Fabric.Agent.Endpoints;

/// <summary>A snapshot of the node, taken on the event loop. Immutable: any thread may read it at any time.</summary>
/// <param name="ProgrammedFlows">The flows that Open vSwitch has confirmed.</param>
/// <param name="Paths">The BFD status of the path to each peer; empty if BFD is off.</param>
/// <param name="Actors">The entities' actors.</param>
/// <param name="ActorRestarts">How often they have failed and recovered since the agent's start.</param>
public sealed record AgentStatus(
    DateTimeOffset At,
    AgentIdentity Identity,
    Readiness Readiness,
    NodeState State,
    bool SwitchConnected,
    bool SwitchInSync,
    string? SwitchVersion,
    long ReconciledOrdering,
    ImmutableArray<PlannedFlow> ProgrammedFlows,
    ImmutableSortedDictionary<NodeName, BfdStatus> Paths,
    ImmutableArray<EntityStatus> Actors,
    int ActorRestarts,
    ClusterStatus? Cluster)
{
    /// <summary>Why other nodes can't reach this node's address, or only with small packets; null if they can.</summary>
    public string? UnderlayFault { get; init; }

    /// <summary>Describes other programs' routes into the cluster CIDRs and their effect; null if there are none.</summary>
    public string? ForeignRoutesWarning { get; init; }

    /// <summary>The objects whose flows Open vSwitch refuses.</summary>
    public ImmutableArray<FlowRefusal> Refusals { get; init; } = [];

    /// <summary>Null if remoting is off.</summary>
    public RemotingStatus? Remoting { get; init; }

    /// <summary>The usage of the conntrack table; null while it is unknown.</summary>
    public ConntrackLoad? Conntrack { get; init; }

    /// <summary>Each function adds a feature's details, which are not in the journal, to a peer in <c>fabric mesh</c>.</summary>
    public ImmutableArray<Func<PeerEntry, PeerEntry>> PeerDetails { get; init; } = [];

    /// <summary>The node's address pools to whose pods a feature can give other addresses when they are full.</summary>
    public ImmutableArray<PersistenceId> ExtensiblePools { get; init; } = [];

    public ImmutableArray<WorkQueueStatus> Queues { get; init; } = [];

    /// <summary>The problems that features report in <c>fabric status</c>.</summary>
    public ImmutableArray<string> Conditions { get; private init; } = [];

    /// <summary>The conditions that features report in the node's NodeNetwork.</summary>
    public ImmutableArray<NodeCondition> ObjectConditions { get; private init; } = [];

    public int ActorsAlive => Actors.Count(a => a.IsAlive);

    /// <summary>The depth of the deepest mailbox.</summary>
    public int MailboxDepth => Actors.Select(a => a.MailboxDepth).DefaultIfEmpty().Max();

    /// <summary>The actors that accept no commands.</summary>
    public IEnumerable<EntityStatus> ActorsStopped => Actors.Where(a => a.StopReason is not null);

    /// <summary>The part of the status that the journal can also rebuild for a past time, so that live and historical queries share their code.</summary>
    public TimestampedState CurrentState => new(At, Identity.Node, State);

    /// <summary>Adds problems to <see cref="Conditions"/>; null entries are skipped.</summary>
    public AgentStatus WithConditions(params IEnumerable<string?> messages) => this with { Conditions = [.. Conditions, .. messages.OfType<string>()] };

    public AgentStatus WithObjectCondition(NodeCondition condition) => this with { ObjectConditions = ObjectConditions.Add(condition) };
}

/// <summary>This agent's identity; fixed for its lifetime.</summary>
public sealed record AgentIdentity(
    NodeName Node, string Uid, long Incarnation, string Version, DateTimeOffset StartedAt);

/// <summary>A Kubernetes status condition, without its time.</summary>
public sealed record NodeCondition(string Type, bool IsTrue, string Reason, string Message);
