using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>Assigns each allocated virtual IP to one eligible, healthy node. If there is no such node, the address is unassigned.</summary>
/// <remarks>
/// The leader supplies the addresses and nodes. A failure is reported by the first node that detects it, the failed node or another, so that failover need not
/// wait for a new leader. An address moves only if it must, because that breaks its connections.
/// </remarks>
public sealed partial class AddressAssignments : IReplicatedEntity<AddressAssignments.State>
{
    public const string PersistenceKind = "address-places";

    /// <summary>The longest time that a node keeps announcing an address after its agent has died. A takeover may overlap by that long.</summary>
    public static TimeSpan AddressLifetime { get; } = TimeSpan.FromSeconds(45);

    /// <summary>
    /// The longest time that two nodes with running agents may both announce an address. The node that loses it is notified immediately, or detects that it may
    /// have been cut off. If it has lost only the store, the time counts from when its store client notices that.
    /// </summary>
    public static TimeSpan MaxOverlap { get; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How soon another node announces the addresses of a dead host, provided that the store is available and the other nodes' agents are running.
    /// </summary>
    public static TimeSpan MaxFailoverTime { get; } = TimeSpan.FromSeconds(5);

    public static ClusterStream<State> Stream { get; } = new(new AddressAssignments(), IsShared: true);

    public static PersistenceId Id(string cluster) => new(PersistenceKind, cluster);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <summary>Sets all allocated addresses and all members.</summary>
        /// <param name="Candidates">Each address with the only nodes that may announce it, sorted by name; null: all.</param>
        /// <param name="Nodes">Null for a node that may announce addresses; else why it may not.</param>
        public sealed record Sync(
            ImmutableSortedDictionary<IpAddress, ImmutableArray<NodeName>?> Candidates, ImmutableSortedDictionary<NodeName, string?> Nodes) : Command
        {
            /// <summary>An address that is missing here keeps its binding (the interfaces and ports that its node configures).</summary>
            public ImmutableDictionary<IpAddress, Details> Details { get; init; } = ImmutableDictionary<IpAddress, Details>.Empty;
        }

        /// <summary>Removes all addresses from a node until it recovers.</summary>
        /// <param name="ReportedBy">
        /// The other node that reports the failure. If two nodes can't reach each other, only the first report counts: otherwise both would lose their
        /// addresses.
        /// </param>
        public sealed record FailNode(NodeName Node, string Reason, NodeName? ReportedBy = null) : Command;

        public sealed record RecoverNode(NodeName Node) : Command;
    }

    public sealed record Done : IReply;

    /// <param name="MoveReason">Why the current node is no longer eligible, if the Service's endpoints are not the reason.</param>
    /// <param name="UnassignedReason">Why no node is eligible, if the Service's endpoints are not the reason.</param>
    public sealed record Details(AddressBinding? Binding, string? MoveReason = null, string? UnassignedReason = null);

    /// <param name="Candidates">The candidate nodes; null for all eligible nodes.</param>
    /// <param name="Reason">Why the address is assigned to this node, or to none.</param>
    /// <param name="Since">When that began; a change of <paramref name="Candidates"/> alone does not count.</param>
    public sealed record Assignment(NodeName? Node, [property: JsonPropertyName("among")] ImmutableArray<NodeName>? Candidates,
        string Reason, DateTimeOffset Since, AddressBinding? Binding = null)
    {
        public bool IsCandidate(NodeName node) => Candidates?.Contains(node) != false;
    }

    public sealed record Failure(string Reason, DateTimeOffset Since);

    /// <param name="Nodes">The nodes that may announce addresses.</param>
    /// <param name="Ineligible">The ineligible members, each with the reason.</param>
    /// <param name="Failed">Those of <paramref name="Nodes"/> that have failed.</param>
    /// <param name="ByAddress">The assignment of each address.</param>
    public sealed record State(ImmutableSortedSet<NodeName> Nodes,
        [property: JsonPropertyName("barred")] ImmutableSortedDictionary<NodeName, string> Ineligible,
        ImmutableSortedDictionary<NodeName, Failure> Failed,
        [property: JsonPropertyName("places")] ImmutableSortedDictionary<IpAddress, Assignment> ByAddress)
    {
        public bool IsReady(NodeName node) => Nodes.Contains(node) && !Failed.ContainsKey(node);

        /// <summary>The eligible nodes that have not failed.</summary>
        public ImmutableSortedSet<NodeName> ReadyNodes() => Nodes.Except(Failed.Keys);

        /// <summary>The addresses that a node announces, sorted.</summary>
        public ImmutableArray<IpAddress> AddressesOn(NodeName node) => [.. ByAddress.Where(p => p.Value.Node == node).Select(p => p.Key)];
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "address-places-state/1";

    public JsonTypeInfo<State> StateJson => VirtualIpStateJson.Default.AssignmentsState;

    public State Initial { get; } = new([], ImmutableSortedDictionary<NodeName, string>.Empty, ImmutableSortedDictionary<NodeName, Failure>.Empty,
        ImmutableSortedDictionary<IpAddress, Assignment>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at)
    {
        ImmutableArray<IEvent> events = command switch
        {
            Command.Sync sync => [.. SyncEvents(state, sync)],
            Command.FailNode fail => state.IsReady(fail.Node) && (fail.ReportedBy is not { } reporter || state.IsReady(reporter))
                ? [new AssignmentEvent.AddressNodeFailed(fail.Node, fail.Reason, at)]
                : [],
            Command.RecoverNode recover => state.Failed.ContainsKey(recover.Node) ? [new AssignmentEvent.AddressNodeRecovered(recover.Node)] : [],
            _ => throw new UnreachableException(command.ToString()),
        };
        var syncCommand = command as Command.Sync;
        if (events.IsEmpty && syncCommand is null)
            return Decision.AcceptAndReply(new Done());
        return new Decision.Accepted([.. events, .. PlanMoves(events.Aggregate(state, Evolve), syncCommand, at)], new Done());
    }

    public State Evolve(State state, IEvent e) => e switch
    {
        AssignmentEvent.AddressNodesChanged x => ApplyNodeChanges(state, x),
        AssignmentEvent.AddressNodeFailed x => state with { Failed = state.Failed.SetItem(x.Node, new Failure(x.Reason, x.At)) },
        AssignmentEvent.AddressNodeRecovered x => state with { Failed = state.Failed.Remove(x.Node) },
        AssignmentEvent.AddressesAssigned x => state with
        {
            ByAddress = state.ByAddress.SetItems(x.Addresses.Select(a => KeyValuePair.Create(a.Address, new Assignment(a.Node, a.Candidates, x.Reason,
                state.ByAddress.GetValueOrDefault(a.Address) is { } before && (before.Node, before.Reason) == (a.Node, x.Reason) ? before.Since : x.At,
                a.Binding)))),
        },
        AssignmentEvent.AssignmentsRemoved x => state with { ByAddress = state.ByAddress.RemoveRange(x.Addresses) },
        _ => throw new UnreachableException(e.ToString()),
    };

    public State Merge(StateMerge<State> merge)
    {
        var ineligible = merge.MergeEntries(s => s.Ineligible);
        var nodes = merge.Replica.Nodes.Union(merge.Stored.Nodes.Except(merge.Base.Nodes)).Except(ineligible.Keys);
        var failed = merge.MergeEntries(s => s.Failed);
        return new State(nodes, ineligible, failed.RemoveRange(failed.Keys.Except(nodes)), merge.MergeEntries(s => s.ByAddress));
    }

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static State ApplyNodeChanges(State state, AssignmentEvent.AddressNodesChanged e)
    {
        ImmutableArray<NodeName> removed = [.. e.Left, .. e.Ineligible.Select(b => b.Node)];
        return state with
        {
            Nodes = state.Nodes.Except(removed).Union(e.Added),
            Ineligible = state.Ineligible.RemoveRange(e.Left).RemoveRange(e.Added).SetItems(e.Ineligible.Select(b => KeyValuePair.Create(b.Node, b.Reason))),
            Failed = state.Failed.RemoveRange(removed),
        };
    }

    private static IEnumerable<IEvent> SyncEvents(State state, Command.Sync sync)
    {
        var eligible = sync.Nodes.Where(n => n.Value is null).Select(n => n.Key).ToImmutableSortedSet();
        var nodes = new AssignmentEvent.AddressNodesChanged(
            [.. eligible.Except(state.Nodes)],
            [
                .. sync.Nodes.Where(n => n.Value is not null && state.Ineligible.GetValueOrDefault(n.Key) != n.Value)
                    .Select(n => new IneligibleNode(n.Key, n.Value!)),
            ],
            [.. state.Nodes.Union(state.Ineligible.Keys).Where(n => !sync.Nodes.ContainsKey(n))]);
        if (nodes is not { Added.IsEmpty: true, Ineligible.IsEmpty: true, Left.IsEmpty: true })
            yield return nodes;
        ImmutableArray<IpAddress> released = [.. state.ByAddress.Keys.Where(a => !sync.Candidates.ContainsKey(a))];
        if (!released.IsEmpty)
            yield return new AssignmentEvent.AssignmentsRemoved(released);
    }
}
