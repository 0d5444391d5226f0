using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The nodes' pod CIDRs (blocks). Each node uid has at most one of each IP family, and no block has two owners or overlaps another.</summary>
/// <remarks>
/// Only <see cref="Command.Free"/> releases blocks; restarts and outages do not. A node that rejoins gets its previous blocks, unless they were assigned to
/// another node meanwhile.
/// </remarks>
public sealed class PodCidr : IReplicatedEntity<PodCidr.State>
{
    public const string PersistenceKind = "podcidr";

    /// <summary>Fabric assigns the pod CIDRs.</summary>
    public const string SourceFabric = "fabric";

    /// <summary>The pod CIDRs come from the Node objects' <c>spec.podCIDRs</c>.</summary>
    public const string SourceKubernetes = "kubernetes";

    /// <summary>Keeps a commit below <see cref="ClusterStoreLimits.MaxCommitBytes"/>. The caller repeats the command for the rest.</summary>
    public const int MaxEventsPerCommit = 2_048;

    /// <summary>The percentage of a family's blocks in use at which a warning event is written.</summary>
    public const int UsageWarningPercent = 80;

    public static PersistenceId Id(string cluster) => new(PersistenceKind, cluster);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <summary>
        /// Sets the source and the first ranges. Once they are set it changes nothing, so that a node with older settings does not undo what was
        /// added since.
        /// </summary>
        public sealed record Configure(string Source, ImmutableArray<ClusterCidr> ClusterCidrs) : Command;

        /// <summary>Adds a range at an operator's request. Ranges are never changed or removed.</summary>
        public sealed record Add(ClusterCidr ClusterCidr) : Command;

        /// <summary>Gives each of these nodes a block of each configured family. A node that has one keeps it.</summary>
        /// <param name="Reusable">
        /// The released blocks whose quarantine has elapsed, so that no packets or caches have their old pods' addresses any more. Other released blocks go
        /// only to their previous owners.
        /// </param>
        public sealed record Assign(ImmutableArray<NodeRef> Nodes, ImmutableSortedDictionary<Cidr, QuarantineEntry> Reusable) : Command
        {
            /// <summary>The blocks that nodes report as in use. If the stream has lost one, it is reserved for the reporting node.</summary>
            public ImmutableSortedDictionary<Cidr, NodeName> Reported { get; init; } = ImmutableSortedDictionary<Cidr, NodeName>.Empty;
        }

        /// <summary>
        /// Records what Kubernetes' own allocator has given these nodes (<c>Node.spec.podCIDRs</c>); for <see cref="SourceKubernetes"/> only.
        /// </summary>
        public sealed record Record(ImmutableArray<NodeBlocks> Nodes) : Command;

        /// <summary>Releases nodes' blocks, after an operator or the nodes themselves have confirmed that no pod uses them.</summary>
        public sealed record Free(ImmutableArray<NodeRef> Nodes, string Reason) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Configured : Reply;

        public sealed record Added : Reply;

        /// <param name="Complete">False if there were more nodes than one commit takes: repeat the command.</param>
        /// <param name="Waiting">The nodes that got no block, sorted by name.</param>
        /// <param name="ExhaustionReason">The reason, with block counts; null if no node is waiting.</param>
        public sealed record Assigned(bool Complete, ImmutableArray<NodeName> Waiting, string? ExhaustionReason) : Reply;

        /// <param name="Complete">False if there were more nodes than one commit takes: repeat the command.</param>
        /// <param name="Refused">The nodes whose blocks were refused, each with the reason, in order.</param>
        public sealed record Recorded(bool Complete, ImmutableArray<(NodeName Node, string Reason)> Refused) : Reply;

        /// <param name="Complete">False if there were more nodes than one commit takes: repeat the command.</param>
        public sealed record Freed(bool Complete, ImmutableArray<Cidr> Cidrs) : Reply;
    }

    /// <param name="Cidrs">Sorted: IPv4 before IPv6.</param>
    public sealed record Assignment(NodeName Node, string Uid, ImmutableArray<Cidr> Cidrs);

    /// <param name="Uid">The previous owner, which may get the block back during the quarantine.</param>
    public sealed record QuarantineEntry(DateTimeOffset Since, string Uid);

    /// <param name="Assigned">By node uid.</param>
    /// <param name="Quarantined">Released blocks, each kept until it is assigned again.</param>
    /// <param name="FamiliesRunningLow">The families that were reported as running low and still are; true stands for IPv6.</param>
    public sealed record State(
        string? Source,
        ImmutableSortedSet<ClusterCidr> ClusterCidrs,
        ImmutableSortedDictionary<string, Assignment> Assigned,
        [property: JsonPropertyName("resting")] ImmutableSortedDictionary<Cidr, QuarantineEntry> Quarantined,
        [property: JsonPropertyName("lowIsV6")] ImmutableSortedSet<bool> FamiliesRunningLow)
    {
        // Restores the ordinal comparer after deserialization. A culture-dependent order could differ between nodes.
        public ImmutableSortedDictionary<string, Assignment> Assigned { get; init; } =
            Assigned.WithComparers(StringComparer.Ordinal);

        public ImmutableArray<Cidr> CidrsOf(string uid) => Assigned.TryGetValue(uid, out var assigned) ? assigned.Cidrs : [];
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "pod-cidr-state/1";

    public JsonTypeInfo<State> StateJson => ClusterJson.Default.PodCidrState;

    public State Initial { get; } = new(null, [], ImmutableSortedDictionary<string, Assignment>.Empty,
        ImmutableSortedDictionary<Cidr, QuarantineEntry>.Empty, []);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Configure configure => Configure(state, configure),
        Command.Add add => Add(state, add.ClusterCidr),
        Command.Assign when state.Source is null => Decision.Reject(RejectionCode.NotConfigured, "no pod CIDR source has been chosen yet"),
        Command.Assign when state.Source != SourceFabric => Decision.Reject(RejectionCode.CidrSourceImmutable,
            $"pod CIDRs come from {state.Source}, so {SourceFabric} assigns none"),
        Command.Assign assign => PodCidrAllocator.Assign(state, assign),
        Command.Record when state.Source != SourceKubernetes => Decision.Reject(RejectionCode.CidrSourceImmutable,
            $"pod CIDRs come from {state.Source ?? "nowhere yet"}, so the Nodes' spec.podCIDRs are ignored"),
        Command.Record record => KubernetesPodCidrs.Record(state, record, at),
        Command.Free free => Free(state, free, at),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        PodCidrEvent.SourceChosen chosen => state with { Source = chosen.Source },
        PodCidrEvent.ClusterCidrAdded added => PodCidrAllocator.ClearLowWarnings(state with
        {
            ClusterCidrs = state.ClusterCidrs.Add(new ClusterCidr(added.Cidr, added.NodePrefixLength)),
        }),
        PodCidrEvent.PodCidrAssigned x => state with
        {
            Assigned = state.Assigned.SetItem(x.NodeUid, new Assignment(x.Node, x.NodeUid, x.Cidrs)),
            Quarantined = state.Quarantined.RemoveRange(x.Cidrs),
        },
        PodCidrEvent.PodCidrFreed freed => PodCidrAllocator.ClearLowWarnings(state with
        {
            Assigned = state.Assigned.Remove(freed.NodeUid),
            Quarantined = state.Quarantined.SetItems(freed.Cidrs.Select(c => KeyValuePair.Create(c, new QuarantineEntry(freed.At, freed.NodeUid)))),
        }),
        PodCidrEvent.PodCidrRunningLow low => state with { FamiliesRunningLow = state.FamiliesRunningLow.Add(low.IsV6) },
        _ => throw new UnreachableException(e.ToString()),
    };

    public State Merge(StateMerge<State> merge) => PodCidrMerge.Merge(merge);

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static Decision Configure(State state, Command.Configure desired)
    {
        if (desired.Source is not (SourceFabric or SourceKubernetes))
            return Decision.Reject(RejectionCode.CidrSourceUnknown,
                $"pod CIDR source '{desired.Source}' is neither '{SourceFabric}' nor '{SourceKubernetes}'");
        if (state.Source is { } source && source != desired.Source)
            return Decision.Reject(RejectionCode.CidrSourceImmutable,
                $"pod CIDRs of this cluster come from {source}; the source can't become {desired.Source}");
        if (state.Source is not null)
            return Decision.AcceptAndReply(new Reply.Configured());
        var events = ImmutableArray.CreateBuilder<IEvent>();
        events.Add(new PodCidrEvent.SourceChosen(desired.Source));
        var ranges = state.ClusterCidrs;
        foreach (var range in desired.ClusterCidrs.Order().Distinct())
        {
            if (ValidateRange(ranges, range) is { } fault)
                return Decision.Reject(RejectionCode.ClusterCidrInvalid, fault);
            ranges = ranges.Add(range);
            events.Add(new PodCidrEvent.ClusterCidrAdded(range.Cidr, range.NodePrefixLength));
        }
        return new Decision.Accepted(events.ToImmutable(), new Reply.Configured());
    }

    private static Decision Add(State state, ClusterCidr range)
    {
        if (state.Source is null)
            return Decision.Reject(RejectionCode.NotConfigured, "the cluster has not chosen its first cluster CIDR yet");
        if (state.ClusterCidrs.TryGetValue(range, out var same) && same == range)
            return Decision.AcceptAndReply(new Reply.Added());
        return ValidateRange(state.ClusterCidrs, range) is { } fault
            ? Decision.Reject(RejectionCode.ClusterCidrInvalid, fault)
            : Decision.AcceptAndReply(new Reply.Added(), new PodCidrEvent.ClusterCidrAdded(range.Cidr, range.NodePrefixLength));
    }

    private static Decision Free(State state, Command.Free free, DateTimeOffset at)
    {
        var assigned = free.Nodes.Select(n => state.Assigned.GetValueOrDefault(n.Uid)).OfType<Assignment>().Distinct().ToList();
        ImmutableArray<IEvent> events =
        [
            .. assigned.Take(MaxEventsPerCommit)
                .Select(assignment => new PodCidrEvent.PodCidrFreed(assignment.Node, assignment.Uid, assignment.Cidrs, free.Reason, at)),
        ];
        return new Decision.Accepted(events, new Reply.Freed(
            assigned.Count <= MaxEventsPerCommit, [.. assigned.Take(MaxEventsPerCommit).SelectMany(assignment => assignment.Cidrs)]));
    }

    private static string? ValidateRange(ImmutableSortedSet<ClusterCidr> ranges, ClusterCidr range) =>
        range.Validate() ?? (ranges.FirstOrDefault(k => k.Cidr.Overlaps(range.Cidr)) is { } overlapping
            ? $"cluster CIDR {range} overlaps {overlapping}, which is in use"
            : null);
}

/// <summary>The pod CIDRs of one node as its Node object has them.</summary>
/// <param name="Cidrs">At most one of each family; never empty.</param>
public sealed record NodeBlocks(NodeRef Node, ImmutableArray<Cidr> Cidrs);

/// <summary>A reference to a node. The uid identifies it; the name is for display.</summary>
public sealed record NodeRef(NodeName Node, [property: Redact(Sensitive.Uid)] string Uid);
