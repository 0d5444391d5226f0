using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.IpPools.Agent;

/// <summary>Assigns the addresses of all PodIPPools. A CIDR block belongs to at most one node, an address to one PodIPClaim, and a claim to one pod.</summary>
/// <remarks>Nodes and the leader write this stream by compare-and-set (docs/decisions/0046-ip-pools.md).</remarks>
public sealed class IpAllocator : IReplicatedEntity<Allocations>
{
    /// <summary>Keeps a commit below <see cref="ClusterStoreLimits.MaxCommitBytes"/>, even with the longest names.</summary>
    /// <remarks>If a command needs more events, the caller must repeat it for the rest.</remarks>
    public const int MaxEventsPerCommit = 500;

    /// <summary>Writers need not check that all members' versions can read these events: the leader adds no pool before the upgrade is final.</summary>
    public static ClusterStream<Allocations> Stream { get; } = new(new IpAllocator(), IsShared: true);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <param name="Used">The ranges that new subnets must not overlap, apart from other pools.</param>
        /// <param name="Claims">Requests that wait for the pool. They are granted in the same commit, before any pod can take their addresses.</param>
        public sealed record SetPool(IpPool Pool, IReadOnlyList<UsedRange> Used, ImmutableArray<ClaimRequest> Claims) : Command;

        public sealed record RemovePool(string Pool) : Command;

        /// <summary>Gives a node a block that it does not use yet. It always writes an event, so that a delayed release fails its compare-and-set.</summary>
        public sealed record AllocateBlock(string Pool, NodeRef Node, bool IsV6, ImmutableArray<Cidr> InUse) : Command;

        /// <summary>Reclaims a block in which the node has pods, after the node was removed or the store has lost events.</summary>
        public sealed record ReclaimBlock(string Pool, NodeRef Node, Cidr Block) : Command;

        public sealed record ReleaseBlock(NodeRef Node, Cidr Block) : Command;

        /// <param name="Requests">At most <see cref="MaxEventsPerCommit"/>.</param>
        public sealed record Reserve(ImmutableArray<ClaimRequest> Requests) : Command;

        /// <summary>Binds a claim to a pod, unless it is bound on another node. On the same node, local IPAM keeps two pods from sharing it.</summary>
        /// <param name="MayReserve">Whether a missing claim is created.</param>
        public sealed record Bind(ClaimRequest Request, NodeRef Node, PodRef Pod, bool MayReserve) : Command;

        /// <param name="Claims">Each with the generation of the binding to end.</param>
        public sealed record Unbind(NodeRef Node, ImmutableArray<(string Claim, long Generation)> Claims) : Command;

        /// <param name="Changes">At most half of <see cref="MaxEventsPerCommit"/>.</param>
        public sealed record SetOwners(ImmutableArray<OwnerChange> Changes) : Command;

        /// <summary>Frees the addresses of unbound claims. One that has changed since it was read is skipped, because a pod may have adopted it.</summary>
        public sealed record Release(ImmutableArray<(string Key, IpClaim Claim)> Claims, string Reason) : Command;

        /// <summary>Unbinds the claims of a node whose pods are known to be gone.</summary>
        /// <param name="IsRemoved">Whether it loses its blocks too.</param>
        public sealed record FreeNode(NodeRef Node, bool IsRemoved, string Reason) : Command;

        /// <summary>Hands the bindings of a node's former installation to the present one, which unbinds each when its pod is gone.</summary>
        public sealed record InheritBindings(NodeRef Former, NodeRef Present) : Command;

        public sealed record EndQuarantine(ImmutableSortedDictionary<Cidr, BlockRelease> Expired) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        /// <summary>The blocks that the node may add to its local pools.</summary>
        public sealed record Granted(ImmutableArray<PoolBlock> Blocks) : Reply;

        public sealed record Reserved(ImmutableArray<(string Claim, Rejection Reason)> Refused) : Reply;
    }

    public string Kind => "ip-pools";

    public string StateManifest => "ip-pools-state/1";

    public JsonTypeInfo<Allocations> StateJson => AllocationsJson.Default.Allocations;

    public Allocations Initial => Allocations.Empty;

    public Decision Decide(Allocations state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.SetPool set => SetPool(state, set),
        Command.RemovePool remove => PoolRules.Remove(state, remove.Pool),
        Command.AllocateBlock allocate => BlockRules.Allocate(state, allocate),
        Command.ReclaimBlock reclaim => BlockRules.Reclaim(state, reclaim),
        Command.ReleaseBlock request => state.Blocks.GetValueOrDefault(request.Block)?.Node == request.Node
            ? Decision.Accept(new IpPoolEvent.BlockReturned(request.Block, request.Node, "it is empty"))
            : Decision.Nothing,
        Command.Reserve reserve => ClaimRules.Reserve(state, reserve.Requests),
        Command.Bind bind => ClaimRules.Bind(state, bind),
        Command.Unbind unbind => Accept(ClaimRules.Unbind(state, unbind)),
        Command.SetOwners set => Decision.Accept([.. set.Changes.SelectMany(change => ClaimRules.SetOwner(state, change))]),
        Command.Release release => Accept(release.Claims
            .Where(entry => entry.Claim.Binding is null && state.Claims.GetValueOrDefault(entry.Key) == entry.Claim)
            .Select(entry => new IpPoolEvent.ClaimReleased(entry.Key, release.Reason))),
        Command.FreeNode free => Accept(Free(state, free, at)),
        Command.InheritBindings inherit => Accept(ClaimRules.Inherit(state, inherit)),
        Command.EndQuarantine end => Accept(
            end.Expired.Intersect(state.Quarantined).Select(block => new IpPoolEvent.QuarantineEnded(block.Key))),
        _ => throw new UnreachableException(command.ToString()),
    };

    public Allocations Evolve(Allocations state, IEvent e) => e switch
    {
        IpPoolEvent.PoolSet set => state with { Pools = state.Pools.SetItem(set.Pool.Name, set.Pool) },
        IpPoolEvent.PoolRemoved removed => state with
        {
            Pools = state.Pools.Remove(removed.Pool),
            LastClaimed = state.LastClaimed.RemoveRange((state.Pools.GetValueOrDefault(removed.Pool)?.Subnets ?? []).Select(subnet => subnet.Cidr)),
        },
        IpPoolEvent.BlockTaken taken => state with
        {
            Blocks = state.Blocks.SetItem(taken.Block, new BlockOwner(taken.Pool, taken.Node)), Quarantined = state.Quarantined.Remove(taken.Block),
        },
        IpPoolEvent.BlockReturned returned => state with
        {
            Blocks = state.Blocks.Remove(returned.Block),
            Quarantined = returned.QuarantinedAt is { } at
                ? state.Quarantined.SetItem(returned.Block, new BlockRelease(at, returned.Node.Uid))
                : state.Quarantined,
        },
        IpPoolEvent.QuarantineEnded ended => state with { Quarantined = state.Quarantined.Remove(ended.Block) },
        IpPoolEvent.ClaimReserved reserved => AddClaim(state, reserved),
        IpPoolEvent.ClaimBound bound =>
            UpdateClaim(state, bound.Claim, claim => claim with { Binding = new ClaimBinding(bound.Node, bound.Pod), Generation = bound.Generation }),
        IpPoolEvent.ClaimUnbound unbound => UpdateClaim(state, unbound.Claim, claim => claim with { Binding = null }),
        IpPoolEvent.ClaimReleased released => state.WithClaim(released.Claim, null),
        _ => throw new UnreachableException(e.ToString()),
    };

    public Allocations Merge(StateMerge<Allocations> merge) => AllocationsMerge.Merge(merge);

    public IEnumerable<Effect> React(Allocations state, IEvent e) => [];

    public IEnumerable<Effect> Resume(Allocations state) => [];

    internal static Allocations AddClaim(Allocations state, IpPoolEvent.ClaimReserved reserved)
    {
        // A claim that gets another owner or IP family stays bound.
        var claim = state.Claims.TryGetValue(reserved.Claim, out var existing)
            ? existing with { Pool = reserved.Pool, Addresses = reserved.Addresses, Owner = reserved.Owner }
            : new IpClaim(reserved.Pool, reserved.Addresses, reserved.Owner);
        return state.WithClaim(reserved.Claim, claim) with
        {
            LastClaimed = state.LastClaimed.SetItems(
                from subnet in state.Pools.GetValueOrDefault(reserved.Pool)?.Subnets ?? []
                from address in reserved.Addresses.Where(subnet.Cidr.Contains)
                select KeyValuePair.Create(subnet.Cidr, address)),
        };
    }

    private Decision SetPool(Allocations state, Command.SetPool set) => PoolRules.Set(state, set.Pool, set.Used) switch
    {
        Decision.Accepted { Events: [var poolSet] } => Decision.Accept([poolSet, .. ClaimRules.Reserve(Evolve(state, poolSet), set.Claims).Events]),
        var other => other,
    };

    private static Allocations UpdateClaim(Allocations state, string key, Func<IpClaim, IpClaim> change) =>
        state.Claims.TryGetValue(key, out var claim) ? state.WithClaim(key, change(claim)) : state;

    private static IEnumerable<IEvent> Free(Allocations state, Command.FreeNode free, DateTimeOffset at) =>
    [
        .. state.Claims.Where(claim => claim.Value.Binding?.Node == free.Node).Select(claim => new IpPoolEvent.ClaimUnbound(claim.Key, free.Node, free.Reason)),
        .. state.Blocks.Where(block => free.IsRemoved && block.Value.Node == free.Node)
            .Select(block => new IpPoolEvent.BlockReturned(block.Key, free.Node, free.Reason, at)),
    ];

    private static Decision Accept(IEnumerable<IEvent> events) => Decision.Accept([.. events.Take(MaxEventsPerCommit)]);
}

/// <param name="Claim">NAMESPACE/NAME.</param>
/// <param name="Addresses">The required addresses. In the pool's other families, any will do.</param>
public sealed record ClaimRequest(string Claim, string Pool, ImmutableArray<IpAddress> Addresses, ClaimOwner? Owner = null);

/// <summary>Gives a claim another owner, if it still has the expected one.</summary>
public sealed record OwnerChange(string Claim, ClaimOwner? From, ClaimOwner? To);
