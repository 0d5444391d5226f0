using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The cluster's members. Each node name belongs to one uid at a time, each uid to one name, and a member's incarnation only grows.</summary>
/// <remarks>
/// Only the leader observes node leases, and expires them by its own clock. Operators' commands come from any node. An expired lease only makes a member
/// Unreachable. Down requires a graceful shutdown, or another node with its name. Removed requires an explicit request or the removal timeout. A removed
/// uid can rejoin only with a higher incarnation, which its agent takes after learning of the removal. Each agent start also increments it. A uid is
/// the random id in a node's state directory, so a reinstalled machine has another one.
/// </remarks>
public sealed class Membership : IReplicatedEntity<Membership.State>
{
    public const string PersistenceKind = "membership";

    /// <summary>
    /// Keeps a commit below <see cref="ClusterStoreLimits.MaxCommitBytes"/>. The leader repeats the command for the remaining events.
    /// </summary>
    public const int MaxEventsPerCommit = 1_024;

    /// <summary>The maximum number of former members that are kept after their CIDRs were released. The oldest are dropped.</summary>
    public const int MaxFormerMembers = 1_000;

    public static PersistenceId Id(string cluster) => new(PersistenceKind, cluster);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <summary>Reports all node leases with their liveness. An unlisted lease has been deleted.</summary>
        public sealed record Observe(ImmutableArray<LeaseObservation> Leases) : Command;

        /// <summary>Records that this node has become the leader.</summary>
        public sealed record RecordLeader(NodeRef Node, long Incarnation) : Command;

        /// <summary>Makes a node refuse new pods, or accept them again.</summary>
        public sealed record Drain(NodeName Node, bool IsDrained, string Reason) : Command;

        /// <summary>Removes a node, and the earlier nodes of its name, from the cluster.</summary>
        /// <param name="Uid">Removes only this uid; null removes all nodes of that name.</param>
        /// <param name="IsForced">Whether to remove it even if its agent runs. That agent learns of the removal and joins again.</param>
        /// <param name="Lease">
        /// The node's lease, if there is one. The node may have started again since it was last observed, and that incarnation is removed too.
        /// </param>
        public sealed record Remove(NodeName Node, string? Uid, bool IsForced, string Reason, NodeLeaseRecord? Lease = null) : Command;

        /// <summary>Removes members that were Unreachable or Down for the removal timeout. They lose their tunnels, but keep their CIDRs.</summary>
        public sealed record RemoveUnresponsive(ImmutableArray<UnresponsiveMember> Members, string Reason) : Command;

        /// <summary>Removes members whose Node objects were deleted. The deletion confirms that the machines are gone, so their CIDRs are released.</summary>
        /// <param name="ObjectUids">The uids of the deleted Node objects. Kubernetes never reuses them.</param>
        public sealed record RemoveDeleted(ImmutableSortedSet<string> ObjectUids, string Reason) : Command;

        /// <summary>Switches the cluster to the event formats of this level. Rejected while any member can't read them.</summary>
        /// <param name="By">The requesting node.</param>
        /// <param name="Level">See <see cref="FormatLevel"/>.</param>
        public sealed record FinalizeUpgrade(NodeName By, int Level, string Reason) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        /// <param name="Complete">False if there was more to record than one commit takes: repeat the command.</param>
        public sealed record Observed(bool Complete) : Reply;

        public sealed record Done : Reply;

        /// <param name="Nodes">The nodes whose allocations can be released, including those that an earlier command removed.</param>
        public sealed record Removed(ImmutableArray<NodeRef> Nodes) : Reply;
    }

    /// <param name="Former">By uid: all former members that still have allocations, and the most recent of the others.</param>
    /// <param name="Singleton">The last recorded leader.</param>
    public sealed record State(
        ImmutableSortedDictionary<NodeName, Member> Members,
        ImmutableSortedDictionary<string, FormerMember> Former,
        MembershipEvent.SingletonMoved? Singleton)
    {
        // Restores the ordinal comparer after deserialization. A culture-dependent order could differ between nodes.
        [Redact(Sensitive.Text, Keys = Sensitive.Uid)]
        public ImmutableSortedDictionary<string, FormerMember> Former { get; init; } = Former.WithComparers(StringComparer.Ordinal);

        /// <summary>The members that may be given a pod CIDR.</summary>
        [JsonIgnore]
        public IEnumerable<Member> Up => Members.Values.Where(m => m.State is MemberState.Up);

        /// <summary>The highest event format level that may be written to the cluster's streams: that of the last finalized upgrade.</summary>
        public int EventLevel
        {
            // Snapshots of the first releases lack it.
            get => Math.Max(field, FormatLevel.First);
            init;
        }

        /// <summary>The highest level that all members read. Null without members, and after a snapshot of the first releases until a member changes.</summary>
        [JsonPropertyName("readByAll")]
        public CommonFormatLevel? CommonLevel { get; init; }

        /// <summary>The members that block finalizing an upgrade to this level, each with the reason.</summary>
        public IEnumerable<string> UpgradeBlockers(int level) => Members.Values
            .Where(m => m.EventLevel < level || m.State is not (MemberState.Up or MemberState.Leaving))
            .Select(m => $"{m.Node} ({(m.EventLevel < level ? $"release {m.Version}" : m.State.ToString().ToLowerInvariant())})");
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "membership-state/1";

    // The manifest includes the level, so that earlier releases refuse a snapshot that they would misread.
    public string ManifestOf(State state) => $"membership-state/{state.EventLevel}";

    public bool CanRead(string manifest) => Enumerable.Range(1, FormatLevel.Newest).Any(level => manifest == $"membership-state/{level}");

    public JsonTypeInfo<State> StateJson => ClusterJson.Default.MembershipState;

    public State Initial { get; } = new(
        ImmutableSortedDictionary<NodeName, Member>.Empty, ImmutableSortedDictionary<string, FormerMember>.Empty, null);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Observe observe => MemberTransitions.Observe(this, state, observe.Leases, at),
        Command.RecordLeader lead when state.Singleton is { } leader && leader.NodeUid == lead.Node.Uid && leader.Incarnation == lead.Incarnation =>
            Decision.AcceptAndReply(new Reply.Done()),
        Command.RecordLeader lead => Decision.AcceptAndReply(
            new Reply.Done(), new MembershipEvent.SingletonMoved(lead.Node.Node, lead.Node.Uid, lead.Incarnation, at)),
        Command.Drain drain => MemberRemoval.Drain(state, drain, at),
        Command.Remove remove => MemberRemoval.Remove(state, remove, at),
        Command.RemoveUnresponsive unresponsive => MemberRemoval.RemoveUnresponsive(state, unresponsive, at),
        Command.RemoveDeleted deleted => MemberRemoval.RemoveDeleted(state, deleted, at),
        Command.FinalizeUpgrade upgrade => ClusterUpgrade.FinalizeUpgrade(state, upgrade, at),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        MembershipEvent.MemberJoining x => ClusterUpgrade.TrackLevel(state, Join(state, new Member(x.Node, x.NodeUid, x.Incarnation,
            x.UnderlayAddresses, x.Vteps, x.Version, x.EventLevel, IsDrained: false, MemberState.Joining, "its lease appeared", x.Since, x.ObjectUid)),
            x.Node, x.Since),
        MembershipEvent.MemberRestarted x => ClusterUpgrade.TrackLevel(state, WithMember(state, new Member(x.Node, x.NodeUid, x.Incarnation,
            x.UnderlayAddresses, x.Vteps, x.Version, x.EventLevel, state.Members.GetValueOrDefault(x.Node)?.IsDrained ?? false, MemberState.Joining,
            "its agent restarted", x.Since, x.ObjectUid)), x.Node, x.Since),
        MembershipEvent.MemberUp x => Transition(state, x.Node, MemberState.Up, x.Reason, x.Since),
        MembershipEvent.MemberUnreachable x => Transition(state, x.Node, MemberState.Unreachable, x.Reason, x.Since),
        MembershipEvent.MemberLeaving x => Transition(state, x.Node, MemberState.Leaving, x.Reason, x.Since),
        MembershipEvent.MemberDown x => Transition(state, x.Node, MemberState.Down, x.Reason, x.Since),
        MembershipEvent.MemberDrained x => state.Members.TryGetValue(x.Node, out var member) && member.Uid == x.NodeUid
            ? WithMember(state, member with { IsDrained = x.IsDrained })
            : state,
        MembershipEvent.MemberRemoved x => ClusterUpgrade.TrackLevel(state, RemoveMember(state, new FormerMember(
            x.Node, x.NodeUid, x.Incarnation, MemberState.Removed, x.FreesCidrs, x.Reason, x.Since, ObjectUidOf(state, x))), x.Node, x.Since),
        MembershipEvent.SingletonMoved x => state with { Singleton = x },
        MembershipEvent.UpgradeFinalized x => state with { EventLevel = x.Level },
        _ => throw new UnreachableException(e.ToString()),
    };

    public State Merge(StateMerge<State> merge) => MembershipMerge.Merge(merge);

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    /// <summary>Lists the first names, and counts the rest.</summary>
    internal static string Abbreviate(IReadOnlyCollection<string> names)
    {
        const int MaxShown = 20;
        return string.Join(", ", names.Take(MaxShown)) + (names.Count > MaxShown ? $" and {names.Count - MaxShown} more" : "");
    }

    /// <summary>Adds a member. A previous node of the same name keeps its allocations until it is removed.</summary>
    private static State Join(State state, Member member)
    {
        var before = state.Members.GetValueOrDefault(member.Node);
        var former = state.Former.Remove(member.Uid);
        if (before is not null && before.Uid != member.Uid)
        {
            former = former.SetItem(before.Uid, new FormerMember(before.Node, before.Uid, before.Incarnation, MemberState.Down,
                FreesCidrs: false, $"replaced by the node of the same name with uid {member.Uid}", member.Since, before.ObjectUid));
        }
        return WithMember(state with { Former = former }, member);
    }

    private static State RemoveMember(State state, FormerMember removed)
    {
        var members = state.Members.TryGetValue(removed.Node, out var member) && member.Uid == removed.Uid
            ? state.Members.Remove(removed.Node)
            : state.Members;
        var former = state.Former.SetItem(removed.Uid, removed);
        var released = former.Values.Where(f => f.FreesCidrs).ToList();
        foreach (var oldest in released.OrderBy(f => f.Since).Take(released.Count - MaxFormerMembers))
            former = former.Remove(oldest.Uid);
        return state with { Members = members, Former = former };
    }

    private static string? ObjectUidOf(State state, MembershipEvent.MemberRemoved removed) =>
        state.Members.TryGetValue(removed.Node, out var member) && member.Uid == removed.NodeUid
            ? member.ObjectUid
            : state.Former.GetValueOrDefault(removed.NodeUid)?.ObjectUid;

    private static State WithMember(State state, Member member) => state with { Members = state.Members.SetItem(member.Node, member) };

    private static State Transition(State state, NodeName node, MemberState to, string reason, DateTimeOffset since) =>
        state.Members.TryGetValue(node, out var member)
            ? WithMember(state, member with { State = to, Reason = reason, Since = since })
            : state;
}
