using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>The VTEPs of an overlay network. Each node appears once, and each VTEP address and pod CIDR belongs to one node.</summary>
/// <remarks>Unreachable and Down members stay, because the data path of a node outlives its agent.</remarks>
public sealed partial class VtepMesh : IReplicatedEntity<VtepMesh.State>
{
    public const string PersistenceKind = "mesh";

    /// <summary>The network that every node is in.</summary>
    public const string DefaultNetwork = "default";

    /// <summary>Keeps a commit below <see cref="ClusterStoreLimits.MaxCommitBytes"/>. The caller repeats the command for the rest.</summary>
    public const int MaxEventsPerCommit = 2_048;

    public static PersistenceId Id(string network) => new(PersistenceKind, network);

    /// <summary>
    /// The id of a virtual network's mesh. It contains the VNI, because a deleted network's name may be reused. Cluster names contain no '@'.
    /// </summary>
    public static PersistenceId Id(NetworkName network, Vni vni) => new(PersistenceKind, $"{network}@{vni}");

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <summary>Creates the mesh with its VNI and encapsulation, or checks that the existing one has them.</summary>
        public sealed record Open(string Network, Vni Vni, OverlayKind Overlay, int OverlayPort) : Command
        {
            /// <summary>Whether to replace the settings of a mesh that is already open. Its members stay.</summary>
            public bool ReplacesSettings { get; init; }
        }

        /// <summary>Reconciles the mesh with these members, whose CIDRs are as of the given event of the <c>podcidr</c> stream.</summary>
        public sealed record Sync(ImmutableArray<MeshMember> Members, long PodCidrsSequenceNr) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Opened : Reply;

        /// <param name="Complete">False if there was more to record than one commit takes: repeat the command.</param>
        /// <param name="Refused">
        /// Members whose VTEP address or CIDR another member holds, each with that member.
        /// </param>
        public sealed record Synced(bool Complete, ImmutableSortedDictionary<NodeName, NodeName> Refused) : Reply;
    }

    /// <param name="PodCidrsSequenceNr">The newest <c>podcidr</c> event that anything here was derived from.</param>
    public sealed record State(
        MeshEvent.MeshOpened? Opened, ImmutableSortedDictionary<NodeName, MeshEvent.VtepJoined> Joined, long PodCidrsSequenceNr);

    public string Kind => PersistenceKind;

    public string StateManifest => "mesh-state/1";

    public JsonTypeInfo<State> StateJson => ClusterJson.Default.VtepMeshState;

    public State Initial { get; } = new(null, ImmutableSortedDictionary<NodeName, MeshEvent.VtepJoined>.Empty, 0);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Open open => Open(state, open),
        Command.Sync when state.Opened is null => Decision.Reject(RejectionCode.MeshNotOpen, "the mesh has no VNI and encapsulation yet"),
        // A stale view of the assignments must not overwrite a newer one.
        Command.Sync sync when sync.PodCidrsSequenceNr < state.PodCidrsSequenceNr => Decision.Reject(RejectionCode.AssignmentsOutdated,
            $"the pod CIDRs are as of event {sync.PodCidrsSequenceNr}; the mesh has those of event {state.PodCidrsSequenceNr}"),
        Command.Sync sync => Sync(state, sync),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        MeshEvent.MeshOpened opened => state with { Opened = opened },
        MeshEvent.VtepJoined joined => state with
        {
            Joined = state.Joined.SetItem(joined.Node, joined),
            PodCidrsSequenceNr = Math.Max(state.PodCidrsSequenceNr, joined.PodCidrsSequenceNr),
        },
        MeshEvent.VtepLeft left => state with { Joined = state.Joined.Remove(left.Node) },
        _ => throw new UnreachableException(e.ToString()),
    };

    /// <remarks>Resets the <c>podcidr</c> sequence number, because that stream may be rebuilt too.</remarks>
    public State Merge(StateMerge<State> merge) => new(
        merge.MergeValue(s => s.Opened), merge.MergeEntries(s => s.Joined, node => [.. node.Vteps, .. node.PodCidrs]), PodCidrsSequenceNr: 0);

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static Decision Open(State state, Command.Open open)
    {
        var desired = new MeshEvent.MeshOpened(open.Network, open.Vni, open.Overlay, open.OverlayPort);
        if (state.Opened is null || open.ReplacesSettings && state.Opened != desired)
            return Decision.AcceptAndReply(new Reply.Opened(), desired);
        return state.Opened == desired
            ? Decision.AcceptAndReply(new Reply.Opened())
            : Decision.Reject(RejectionCode.MeshConfigConflict, $"this node's configuration differs from the cluster's: "
                + $"the {state.Opened.Describe()}; here it would be {open.Overlay} port {open.OverlayPort}, VNI {open.Vni}");
    }

    private static Decision Sync(State state, Command.Sync sync)
    {
        var (desired, refused) = DesiredMesh(state, sync);
        var members = sync.Members.ToDictionary(m => m.Node);
        var events = ImmutableArray.CreateBuilder<IEvent>();
        // Removals come first, so that an address that moves to another node never belongs to both.
        foreach (var joined in state.Joined.Values.Where(j => !desired.ContainsKey(j.Node)))
            events.Add(new MeshEvent.VtepLeft(joined.Node, joined.NodeUid, ReasonOf(joined, members.GetValueOrDefault(joined.Node))));
        var changes = desired.Values.Where(v => state.Joined.GetValueOrDefault(v.Node) is not { } joined || !AreEquivalent(joined, v));
        events.AddRange(OrderChanges(state.Joined.Values.Where(j => desired.ContainsKey(j.Node)), [.. changes]));
        var size = 0;
        ImmutableArray<IEvent> first = [.. events.TakeWhile(e => (size += SizeOf(e)) <= MaxEventsPerCommit)];
        return new Decision.Accepted(first, new Reply.Synced(first.Length == events.Count, refused));

        // Two host ports take less space than an event without any.
        static int SizeOf(IEvent e) => 1 + (((e as MeshEvent.VtepJoined)?.HostPorts?.Length ?? 0) + 1) / 2;
    }

    /// <summary>
    /// Computes the desired mesh. If two members claim an address, a running agent wins over an Unreachable or Down one, then a node that is already in the
    /// mesh, then the first by name.
    /// </summary>
    private static (SortedDictionary<NodeName, MeshEvent.VtepJoined>, ImmutableSortedDictionary<NodeName, NodeName>) DesiredMesh(
        State state, Command.Sync sync)
    {
        var desired = new SortedDictionary<NodeName, MeshEvent.VtepJoined>();
        var refused = ImmutableSortedDictionary.CreateBuilder<NodeName, NodeName>();
        var addresses = new Dictionary<IpAddress, NodeName>();
        var cidrs = new Dictionary<Cidr, NodeName>();
        var claims = sync.Members
            .OrderBy(m => LivenessRank(m.State))
            .ThenBy(m => !state.Joined.ContainsKey(m.Node))
            .ThenBy(m => m.Node);
        foreach (var member in claims)
        {
            if (DesiredEntry(member, sync.PodCidrsSequenceNr) is not { } vtep)
                continue;
            NodeName owner = default;
            if (vtep.Vteps.Any(a => addresses.TryGetValue(a, out owner)) || vtep.PodCidrs.Any(c => cidrs.TryGetValue(c, out owner)))
            {
                refused[member.Node] = owner;
                continue;
            }
            desired[member.Node] = vtep;
            foreach (var address in vtep.Vteps)
                addresses[address] = member.Node;
            foreach (var cidr in vtep.PodCidrs)
                cidrs[cidr] = member.Node;
        }
        return (desired, refused.ToImmutable());
    }

    private static int LivenessRank(MemberState state) => state switch
    {
        MemberState.Unreachable => 1,
        MemberState.Down => 2,
        _ => 0,
    };

    private static MeshEvent.VtepJoined? DesiredEntry(MeshMember member, long podCidrsSequenceNr) =>
        member.State == MemberState.Removed || member.PodCidrs.IsEmpty || member.Vteps.IsEmpty
            ? null
            : new MeshEvent.VtepJoined(
                member.Node, member.Uid, [.. member.Vteps.Order()], [.. member.PodCidrs.Order()], podCidrsSequenceNr,
                member.Addresses.IsEmpty ? null : member.Addresses)
            {
                HostPorts = member.HostPorts,
            };

    // The sequence number is not compared, because it also grows when a member's assignments stay the same.
    private static bool AreEquivalent(MeshEvent.VtepJoined a, MeshEvent.VtepJoined b) =>
        a.NodeUid == b.NodeUid && a.Vteps.SequenceEqual(b.Vteps) && a.PodCidrs.SequenceEqual(b.PodCidrs)
        && (a.Addresses ?? []).SequenceEqual(b.Addresses ?? []) && PodHostPort.AreSame(a.HostPorts, b.HostPorts);

    private static string ReasonOf(MeshEvent.VtepJoined joined, MeshMember? member) => member switch
    {
        null => "it is no longer a member",
        { State: MemberState.Removed } => member.Reason,
        { PodCidrs.IsEmpty: true } => "its pod CIDRs were taken back",
        { Vteps.IsEmpty: true } => "it has no VTEP",
        _ => $"another node has its VTEP address ({string.Join(", ", joined.Vteps)}) or pod CIDR",
    };
}

/// <summary>A member's VTEPs and CIDRs, or a former member with the reason for its removal.</summary>
/// <param name="PodCidrs">Empty while the member has none; it then does not join.</param>
public sealed record MeshMember(
    NodeName Node, string Uid, MemberState State, string Reason, ImmutableArray<IpAddress> Vteps, ImmutableArray<Cidr> PodCidrs)
{
    /// <inheritdoc cref="MeshEvent.VtepJoined.Addresses"/>
    public ImmutableArray<IpAddress> Addresses { get; init; } = [];

    /// <inheritdoc cref="MeshEvent.VtepJoined.HostPorts"/>
    public ImmutableArray<PodHostPort>? HostPorts { get; init; }
}
