using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Cluster;

/// <summary>
/// The cluster's virtual networks. Each has its own VNI. Within a network, each block belongs to one node, and a claimed address is unique, not reserved,
/// and outside other nodes' blocks. A block is a part of a subnet from which one node assigns pod addresses.
/// </summary>
/// <remarks>
/// Operators, nodes and the leader all write this stream, serialized by compare-and-set (docs/decisions/0013-virtual-networks.md). A node keeps its
/// allocations until it releases them or is removed.
/// </remarks>
public sealed class VirtualNetworks : IReplicatedEntity<VirtualNetworks.State>
{
    public const string PersistenceKind = "networks";

    /// <summary>The first automatically assigned VNI. Lower ones are left for operators to choose.</summary>
    public const uint FirstVni = 4_096;

    public static ClusterStream<State> Stream { get; } = new(new VirtualNetworks(), IsShared: true);

    public static PersistenceId Id(string cluster) => new(PersistenceKind, cluster);

    /// <summary>The block size of a subnet unless the operator says otherwise: /26, /120 for IPv6, or all of a smaller subnet.</summary>
    public static int DefaultBlockPrefixLength(Cidr subnet) => Math.Max(subnet.PrefixLength, subnet.IsV6 ? 120 : 26);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <param name="Vni">Null selects the next VNI that was never assigned.</param>
        /// <param name="DefaultVni">The default network's VNI, which no other network may use.</param>
        /// <param name="ReservedNames">Names that stand for the default network.</param>
        public sealed record Create(
            NetworkName Network, Vni? Vni, ImmutableArray<NetworkSubnet> Subnets, Vni DefaultVni, ImmutableArray<string> ReservedNames,
            NetworkRouting Routing = NetworkRouting.Isolated) : Command;

        public sealed record Delete(NetworkName Network) : Command;

        public sealed record Read(NetworkName Network) : Command;

        /// <summary>Assigns a node one block of each family, unless it already has them.</summary>
        /// <param name="MayBeReleasing">
        /// Whether the node's last request to release its blocks may still be in flight. The blocks are then assigned again by a new event, so that the
        /// delayed release conflicts with it.
        /// </param>
        public sealed record AllocateBlocks(NetworkName Network, NodeRef Node, bool MayBeReleasing = false) : Command
        {
            /// <summary>The blocks that the node assigns addresses from. It gets back those that it has lost and that are still free.</summary>
            public ImmutableArray<Cidr> InUse { get; init; } = [];

            /// <summary>Requests another IPv6 block if true, and another IPv4 block if false.</summary>
            public bool? ExtraBlockIsV6 { get; init; }
        }

        /// <summary>Releases blocks in which the node has no pod.</summary>
        /// <param name="Blocks">The blocks to release; null for all.</param>
        public sealed record ReleaseNodeBlocks(NetworkName Network, NodeRef Node, string Reason, ImmutableArray<Cidr>? Blocks = null) : Command;

        /// <summary>Claims an address outside the node's block for one attachment.</summary>
        public sealed record ClaimAddress(NetworkName Network, NodeRef Node, AttachmentId Attachment, IpAddress Address) : Command;

        public sealed record ReleaseClaim(
            NetworkName Network, NodeRef Node, AttachmentId Attachment, IpAddress Address, string Reason) : Command;

        /// <summary>Records a namespace whose pods used a network before it needed grants.</summary>
        public sealed record KeepNamespace(NetworkName Network, string Namespace) : Command;

        /// <summary>Releases the blocks and claims of removed nodes in all networks.</summary>
        public sealed record FreeNodes(ImmutableArray<NodeRef> Nodes, string Reason) : Command;

        /// <summary>Ends the quarantines that have elapsed by the leader's clock. Blocks that were assigned or released again since then are skipped.</summary>
        public sealed record EndQuarantine(ImmutableSortedDictionary<QuarantinedBlock, BlockRelease> Expired) : Command;

        /// <summary>Forgets a deleted network, once no node is left in its tunnel mesh.</summary>
        public sealed record Purge(DeletedNetwork Network) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Created(Vni Vni) : Reply;

        public sealed record Found(Network Network) : Reply;

        public sealed record NodeBlocksAllocated(Vni Vni, ImmutableArray<NetworkSubnet> Subnets, ImmutableArray<Cidr> Blocks, bool IsRouted) : Reply;

        /// <summary>The command was applied, or had nothing to change.</summary>
        public sealed record Done : Reply;
    }

    /// <summary>A node's allocation in one network.</summary>
    /// <param name="Blocks">One of each of the network's families, IPv4 first, and then those added later.</param>
    public sealed record NodeAllocation(NodeName Node, string Uid, ImmutableArray<Cidr> Blocks);

    /// <summary>The owner of a single address outside its node's blocks.</summary>
    public sealed record Claim(NodeName Node, string Uid, AttachmentId Attachment);

    public readonly record struct QuarantinedBlock(NetworkName Network, Cidr Block) : IComparable<QuarantinedBlock>
    {
        public int CompareTo(QuarantinedBlock other) =>
            Network.CompareTo(other.Network) is not 0 and var order ? order : Block.CompareTo(other.Block);
    }

    public sealed record DeletedNetwork(NetworkName Network, Vni Vni) : IComparable<DeletedNetwork>
    {
        public int CompareTo(DeletedNetwork? other) =>
            other is null ? 1 : Vni.CompareTo(other.Vni) is not 0 and var order ? order : Network.CompareTo(other.Network);
    }

    /// <param name="Allocations">The nodes' block allocations, by node uid.</param>
    /// <param name="Quarantined">
    /// Quarantined blocks: released ones, and the claimed addresses of removed nodes as single-address blocks. An entry is removed when it is assigned
    /// again or its quarantine ends.
    /// </param>
    public sealed record Network(
        NetworkName Name,
        Vni Vni,
        ImmutableArray<NetworkSubnet> Subnets,
        ImmutableSortedDictionary<string, NodeAllocation> Allocations,
        [property: JsonPropertyName("resting")] ImmutableSortedDictionary<Cidr, BlockRelease> Quarantined,
        ImmutableSortedDictionary<IpAddress, Claim> Claims)
    {
        // Restores the ordinal comparer after deserialization. A culture-dependent order could differ between nodes.
        [JsonPropertyName("holdings")]
        public ImmutableSortedDictionary<string, NodeAllocation> Allocations { get; init; } = Allocations.WithComparers(StringComparer.Ordinal);

        /// <summary>Whether the cluster's router connects this network to all other routed networks.</summary>
        public bool IsRouted { get; init; }

        /// <summary>Whether pods get only what its object grants (<see cref="NetworkAccess"/>). False for networks of earlier releases.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
        public bool IsRestricted { get; init; }

        /// <summary>For a network of an earlier release: the namespaces that used it before it needed grants; null for none.</summary>
        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public ImmutableSortedSet<string>? KeptNamespaces
        {
            get;
            init => field = value?.WithComparer(StringComparer.Ordinal);
        }

        /// <summary>Whether a namespace that used this network has yet to be added to <see cref="KeptNamespaces"/>.</summary>
        public bool HasYetToKeep(string ns) => !IsRestricted && KeptNamespaces?.Contains(ns) != true;

        /// <summary>Whether this network satisfies the requested routing mode.</summary>
        public bool Satisfies(NetworkRouting desired) => desired == NetworkRouting.RoutedIfDisjoint || desired == NetworkRouting.Routed == IsRouted;

        /// <summary>The CIDRs that are forwarded to a node: its blocks and its claimed addresses. Empty if the node is not in the network.</summary>
        public ImmutableArray<Cidr> CidrsOf(string uid) =>
        [
            .. Allocations.TryGetValue(uid, out var allocation) ? allocation.Blocks : [],
            .. Claims.Where(c => c.Value.Uid == uid).Select(c => HostCidr(c.Key)),
        ];

        /// <summary>Whether the node could get another block of an IP family.</summary>
        public bool HasFreeBlock(string uid, bool isV6) => NetworkBlockAllocator.SpaceOf(this).FreeBlocks(uid, isV6).Any();

        /// <summary>Describes the network's immutable settings.</summary>
        public string Describe() => $"VNI {Vni} and {string.Join("; ", Subnets)}{(IsRouted ? ", routed" : "")}";

        public ImmutableSortedSet<NodeName> Nodes() => [.. Allocations.Values.Select(allocation => allocation.Node), .. Claims.Values.Select(c => c.Node)];
    }

    /// <param name="LastVni">The highest automatically assigned VNI; 0 before the first.</param>
    /// <param name="ChosenVnis">All VNIs that operators ever chose.</param>
    /// <param name="Deleted">Deleted networks whose tunnel mesh may still have nodes.</param>
    public sealed record State(
        ImmutableSortedDictionary<NetworkName, Network> Networks,
        uint LastVni,
        ImmutableSortedSet<Vni> ChosenVnis,
        ImmutableSortedSet<DeletedNetwork> Deleted)
    {
        public IEnumerable<KeyValuePair<QuarantinedBlock, BlockRelease>> Quarantined() => Networks.Values.SelectMany(
            n => n.Quarantined.Select(r => KeyValuePair.Create(new QuarantinedBlock(n.Name, r.Key), r.Value)));

        public bool HasAllocations(string uid) => Networks.Values.Any(n => !n.CidrsOf(uid).IsEmpty);

        /// <summary>Finds another routed network that overlaps these subnets; null if there is none.</summary>
        public Network? FindRoutedOverlap(NetworkName name, ImmutableArray<NetworkSubnet> subnets) => Networks.Values.FirstOrDefault(
            n => n.IsRouted && n.Name != name && n.Subnets.Any(s => subnets.Any(desired => desired.Cidr.Overlaps(s.Cidr))));
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "virtual-networks-state/1";

    public JsonTypeInfo<State> StateJson => ClusterJson.Default.VirtualNetworksState;

    public State Initial { get; } = new(ImmutableSortedDictionary<NetworkName, Network>.Empty, 0, [], []);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Create create => NetworkCreation.Create(state, create),
        Command.Delete delete => Delete(state, delete.Network),
        Command.Read read => Find(state, read.Network) is { } network
            ? Decision.AcceptAndReply(new Reply.Found(network))
            : RejectUnknownNetwork(state, read.Network),
        Command.AllocateBlocks allocate => Find(state, allocate.Network) is { } network
            ? NetworkBlockAllocator.Allocate(network, allocate)
            : RejectUnknownNetwork(state, allocate.Network),
        Command.ReleaseNodeBlocks request => NetworkBlockAllocator.Release(Find(state, request.Network), request, at),
        Command.ClaimAddress claim => Find(state, claim.Network) is { } network
            ? NetworkBlockAllocator.ClaimAddress(network, claim)
            : RejectUnknownNetwork(state, claim.Network),
        Command.ReleaseClaim release => Done(
            state.Networks.GetValueOrDefault(release.Network)?.Claims.GetValueOrDefault(release.Address) is { } claim
                && claim.Uid == release.Node.Uid && claim.Attachment == release.Attachment
            ? [new VirtualNetworkEvent.ClaimReleased(
                release.Network, release.Address, claim.Node, claim.Uid, claim.Attachment, release.Reason)]
            : []),
        Command.KeepNamespace keep =>
            Done(Find(state, keep.Network)?.HasYetToKeep(keep.Namespace) == true ? [new VirtualNetworkEvent.NamespaceKept(keep.Network, keep.Namespace)] : []),
        Command.FreeNodes free => Free(state, free, at),
        Command.EndQuarantine end => EndQuarantine(state, end),
        Command.Purge purge => Done(state.Deleted.Contains(purge.Network)
            ? [new VirtualNetworkEvent.NetworkPurged(purge.Network.Network, purge.Network.Vni)]
            : []),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        VirtualNetworkEvent.NetworkCreated x => state with
        {
            Networks = state.Networks.SetItem(x.Network, new Network(x.Network, x.Vni, x.Subnets,
                ImmutableSortedDictionary<string, NodeAllocation>.Empty, ImmutableSortedDictionary<Cidr, BlockRelease>.Empty,
                ImmutableSortedDictionary<IpAddress, Claim>.Empty) { IsRouted = x.IsRouted, IsRestricted = x.IsRestricted }),
            LastVni = x.IsVniChosen ? state.LastVni : x.Vni.Value,
            ChosenVnis = x.IsVniChosen ? state.ChosenVnis.Add(x.Vni) : state.ChosenVnis,
            Deleted = state.Deleted.Remove(new DeletedNetwork(x.Network, x.Vni)),
        },
        VirtualNetworkEvent.NamespaceKept x => UpdateNetwork(state, x, n => n with { KeptNamespaces = (n.KeptNamespaces ?? []).Add(x.Namespace) }),
        VirtualNetworkEvent.NetworkDeleted x => state with
        {
            Networks = state.Networks.Remove(x.Network),
            Deleted = state.Deleted.Add(new DeletedNetwork(x.Network, x.Vni)),
        },
        VirtualNetworkEvent.NetworkPurged x => state with { Deleted = state.Deleted.Remove(new DeletedNetwork(x.Network, x.Vni)) },
        VirtualNetworkEvent.BlocksAllocated x => UpdateNetwork(state, x, n => n with
        {
            Allocations = n.Allocations.SetItem(x.NodeUid, new NodeAllocation(x.Node, x.NodeUid, x.Blocks)),
            Quarantined = n.Quarantined.RemoveRange(x.Blocks),
        }),
        VirtualNetworkEvent.BlocksReleased x => UpdateNetwork(state, x, n => n with
        {
            Allocations = n.Allocations.GetValueOrDefault(x.NodeUid)?.Blocks.RemoveRange(x.Blocks) is [_, ..] left
                ? n.Allocations.SetItem(x.NodeUid, new NodeAllocation(x.Node, x.NodeUid, left))
                : n.Allocations.Remove(x.NodeUid),
            Quarantined = n.Quarantined.SetItems(x.Blocks.Select(b => KeyValuePair.Create(b, new BlockRelease(x.At, x.NodeUid)))),
        }),
        VirtualNetworkEvent.BlockQuarantineEnded x => UpdateNetwork(state, x, n => n with { Quarantined = n.Quarantined.RemoveRange(x.Blocks) }),
        VirtualNetworkEvent.AddressClaimed x => UpdateNetwork(state, x, n => n with
        {
            Claims = n.Claims.SetItem(x.Address, new Claim(x.Node, x.NodeUid, x.Attachment)),
            Quarantined = n.Quarantined.Remove(HostCidr(x.Address)),
        }),
        VirtualNetworkEvent.ClaimReleased x => UpdateNetwork(state, x, n => n with
        {
            Claims = n.Claims.Remove(x.Address),
            Quarantined = x.QuarantinedSince is { } since ? n.Quarantined.SetItem(HostCidr(x.Address), new BlockRelease(since, x.NodeUid)) : n.Quarantined,
        }),
        _ => throw new UnreachableException(e.ToString()),
    };

    public State Merge(StateMerge<State> merge) => NetworkMerge.Merge(merge);

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static State UpdateNetwork(State state, VirtualNetworkEvent e, Func<Network, Network> change) =>
        Find(state, e.Network) is { } network ? state with { Networks = state.Networks.SetItem(e.Network, change(network)) } : state;

    private static Cidr HostCidr(IpAddress address) => new(address, address.Width);

    internal static Network? Find(State state, NetworkName network) => state.Networks.GetValueOrDefault(network);

    internal static Decision Done(ImmutableArray<IEvent> events) => new Decision.Accepted(events, new Reply.Done());

    private static Decision RejectUnknownNetwork(State state, NetworkName network) => Decision.Reject(RejectionCode.UnknownNetwork,
        $"there is no network '{network}'; {(state.Networks.IsEmpty ? "create it with fabric network create"
            : $"there are {string.Join(", ", state.Networks.Keys)}")}");

    private static Decision Delete(State state, NetworkName name)
    {
        if (Find(state, name) is not { } network)
            return state.Deleted.Any(d => d.Network == name) ? Done([]) : RejectUnknownNetwork(state, name);
        var nodes = network.Nodes();
        return nodes.IsEmpty
            ? Done([new VirtualNetworkEvent.NetworkDeleted(name, network.Vni)])
            : Decision.Reject(RejectionCode.NetworkInUse, $"network {name} is in use on {AddressSpace.ListNodes(nodes)}: delete its pods there first "
                + "(a node releases its block shortly after its last pod is gone)");
    }

    private static Decision Free(State state, Command.FreeNodes free, DateTimeOffset at)
    {
        var removedUids = free.Nodes.Select(n => n.Uid).ToHashSet(StringComparer.Ordinal);
        var events = ImmutableArray.CreateBuilder<IEvent>();
        foreach (var network in state.Networks.Values)
        {
            events.AddRange(network.Allocations.Values.Where(allocation => removedUids.Contains(allocation.Uid)).Select(allocation =>
                new VirtualNetworkEvent.BlocksReleased(network.Name, allocation.Node, allocation.Uid, allocation.Blocks, free.Reason, at)));
            events.AddRange(network.Claims.Where(c => removedUids.Contains(c.Value.Uid)).Select(c =>
                new VirtualNetworkEvent.ClaimReleased(
                    network.Name, c.Key, c.Value.Node, c.Value.Uid, c.Value.Attachment, free.Reason, QuarantinedSince: at)));
        }
        // Events that do not fit into one commit are written when the command is repeated.
        return Done([.. events.Take(PodCidr.MaxEventsPerCommit)]);
    }

    private static Decision EndQuarantine(State state, Command.EndQuarantine end) => Done(
    [
        .. end.Expired.Where(r => Find(state, r.Key.Network)?.Quarantined.GetValueOrDefault(r.Key.Block) == r.Value)
            .GroupBy(r => r.Key.Network)
            .Select(g => new VirtualNetworkEvent.BlockQuarantineEnded(g.Key, [.. g.Select(r => r.Key.Block)]))
            .Take(PodCidr.MaxEventsPerCommit),
    ]);
}
