using System.Collections.Immutable;
using Fabric.Actors;
using Fabric.Datapath.Drivers;
using Fabric.Datapath.Reconcile;
using Fabric.Entities;
using Fabric.History;
using Fabric.Messages;
using Fabric.Node.Base;
using Fabric.Node.Cluster;
using Fabric.Node.Remoting;

namespace Fabric.Node.Endpoints;

/// <summary>The node at one moment of its event loop. Immutable: any thread may read it, as long as it likes.</summary>
/// <param name="Programmed">What Open vSwitch has confirmed.</param>
/// <param name="Paths">Empty where BFD is off.</param>
/// <param name="Actors">The entities' actors.</param>
/// <param name="ActorRestarts">How often they have failed and recovered since the agent's start.</param>
public sealed record NodeFacts(
    DateTimeOffset At,
    AgentIdentity Identity,
    Readiness Readiness,
    NodeState State,
    bool SwitchConnected,
    bool SwitchInStep,
    string? SwitchVersion,
    long ReconciledOrdering,
    ImmutableArray<PlannedFlow> Programmed,
    ImmutableSortedDictionary<NodeName, PeerPath> Paths,
    ImmutableArray<EntityStatus> Actors,
    int ActorRestarts,
    ClusterFacts? Cluster)
{
    /// <summary>Why other nodes do not reach this one's address, or only with small packets; null if they do.</summary>
    public string? UnderlayFault { get; init; }

    /// <summary>For how many addresses of the cluster this node answers.</summary>
    public int AddressesAnswered { get; init; }

    /// <summary>Why this node can't answer for an address of the cluster that is placed here; null if it can.</summary>
    public string? AddressFault { get; init; }

    /// <summary>Which routes of others lead to addresses of the cluster's pods, and what that means; null if there are none.</summary>
    public string? OthersRoutes { get; init; }

    /// <summary>The objects whose flows Open vSwitch refuses.</summary>
    public ImmutableArray<FlowRefusal> Refusals { get; init; } = [];

    /// <summary>Null if this agent takes no part in the cluster of agents.</summary>
    public RemotingFacts? Remoting { get; init; }

    /// <summary>How full the connection tracker is; null while that is not known.</summary>
    public TrackerLoad? Tracker { get; init; }

    /// <summary>The CNI plugin and its configuration on the host; null while they are not both there, or if the agent is not to install them.</summary>
    public string? Installed { get; init; }

    /// <summary>Why the CNI plugin could not be put where the runtime looks; null if it could, or if the agent is not to do it.</summary>
    public string? InstallationFault { get; init; }

    /// <summary>Null if this agent follows no policies.</summary>
    public PolicyFacts? Policies { get; init; }

    /// <summary>Null if this agent follows no Services.</summary>
    public ServiceFacts? Services { get; init; }

    /// <summary>Which pods of this node run without a network because they are older than the agent, and what to do; null if there are none.</summary>
    public string? PodsLeftBehind { get; init; }

    public int ActorsAlive => Actors.Count(a => a.IsAlive);

    /// <summary>The depth of the deepest mailbox.</summary>
    public int MailboxDepth => Actors.Select(a => a.MailboxDepth).DefaultIfEmpty().Max();

    /// <summary>The actors that take no commands.</summary>
    public IEnumerable<EntityStatus> ActorsStopped => Actors.Where(a => a.StoppedBecause is not null);

    /// <summary>The facts that are also known of a past moment. Answers about now and about the past are made from these.</summary>
    public StateAt Now => new(At, Identity.Node, State);
}

/// <summary>Who this agent is; fixed for its life.</summary>
public sealed record AgentIdentity(
    NodeName Node, string Uid, long Incarnation, string Version, DateTimeOffset StartedAt);

/// <summary>What the agent knows of policies beside <see cref="NodeState.Policies"/>.</summary>
/// <param name="Faults">What is wrong with policies, so that a part of them is not applied.</param>
/// <param name="Conditions">Why the state may be behind the cluster's policies, or let more or less through than they say.</param>
/// <param name="WatchesPods">Whether this agent watches all pods of the cluster.</param>
public sealed record PolicyFacts(ImmutableArray<PolicyFaultEntry> Faults, ImmutableArray<string> Conditions, bool WatchesPods);

/// <summary>What the agent knows of Services beside <see cref="NodeState.Services"/>.</summary>
/// <param name="Faults">What is wrong with Services, so that a part of them is not served.</param>
/// <param name="Conditions">Why the state may be behind what the API says.</param>
public sealed record ServiceFacts(ImmutableArray<ServiceFaultEntry> Faults, ImmutableArray<string> Conditions);
