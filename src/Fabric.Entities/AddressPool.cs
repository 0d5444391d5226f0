using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>
/// Allocates pod addresses of one network and IP family from the node's blocks (CIDRs). An attachment (a pod interface) has at most one address, and an
/// address at most one owner.
/// </summary>
public sealed class AddressPool : IEntity<AddressPool.State>
{
    public const string PersistenceKind = "pool";

    public static PersistenceId Id(string network, bool isV6) => new(PersistenceKind, $"{network}-{(isV6 ? "v6" : "v4")}");

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <summary>Sets or replaces the first block.</summary>
        /// <param name="Subnet">The subnet that the block is part of, in a virtual network; null in the default one.</param>
        public sealed record Open(Cidr Cidr, NetworkSubnet? Subnet = null) : Command;

        public sealed record AddBlock(PoolBlock Block) : Command;

        /// <summary>Removes an added block if none of its addresses is allocated.</summary>
        /// <param name="IsLost">The node no longer owns the block, so it is removed even if it is in use.</param>
        public sealed record RemoveBlock(Cidr Cidr, string Reason, bool IsLost = false) : Command;

        /// <summary>Closes the pool if no address is allocated, so that its blocks can be returned to the cluster.</summary>
        public sealed record Close(string Reason) : Command;

        /// <param name="Requested">A static address, or null for any.</param>
        /// <param name="IsClaimed">The cluster gave the address to this attachment, so it may lie outside the block.</param>
        public sealed record Allocate(AttachmentId Attachment, IpAddress? Requested, bool IsClaimed = false) : Command;

        public sealed record Release(AttachmentId Attachment) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Allocated(AddressPrefix Address, IpAddress Gateway) : Reply;

        public sealed record Released : Reply;

        public sealed record Opened : Reply;

        public sealed record Closed : Reply;
    }

    /// <param name="Cidr">The first block; null if the pool is closed, or has only added blocks.</param>
    /// <param name="Subnet">Null in the default network, where each block reserves a gateway and the host's source address towards pods.</param>
    public sealed record State(Cidr? Cidr, [property: JsonPropertyName("lending")] Allocator<IpAddress> Allocator, NetworkSubnet? Subnet = null)
    {
        /// <summary>The stored form of <see cref="ExtraBlocks"/>.</summary>
        public ImmutableArray<PoolBlock>? AddedBlocks { get; init; }

        [JsonIgnore]
        public ImmutableArray<PoolBlock> ExtraBlocks => AddedBlocks ?? [];

        /// <summary>Oldest first.</summary>
        [JsonIgnore]
        public ImmutableArray<PoolBlock> Blocks => Cidr is { } first ? [new PoolBlock(first, Subnet), .. ExtraBlocks] : ExtraBlocks;

        public PoolBlock? BlockOf(IpAddress address) => Blocks.FirstOrDefault(block => block.Cidr.Contains(address));

        public IEnumerable<AttachmentId> OwnersIn(Cidr block) => Allocator.Owners.Where(held => block.Contains(held.Key)).Select(held => held.Value);

        public UInt128 CountUsable() => Blocks.Aggregate(UInt128.Zero, (sum, block) => sum + block.CountUsable());

        /// <summary>The number of unallocated addresses, at most <see cref="long.MaxValue"/>.</summary>
        /// <param name="at">If set, the addresses that are quarantined at this time do not count.</param>
        public long CountFree(DateTimeOffset? at = null)
        {
            var taken = at is { } time ? Allocator.Owners.Keys.Concat(Allocator.QuarantinedAt(time)) : Allocator.Owners.Keys;
            var usable = CountUsable();
            // A pod may still have an address of a former block.
            var used = (UInt128)Blocks.Sum(block => taken.Count(block.Cidr.Contains));
            return long.CreateSaturating(usable - UInt128.Min(usable, used));
        }

        public string ListBlocks() => string.Join(", ", Blocks.Select(block => block.Cidr));

        internal State WithoutBlock(Cidr cidr) =>
            this with { AddedBlocks = ExtraBlocks.RemoveAll(block => block.Cidr == cidr) is [_, ..] remaining ? remaining : null };
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "pool-state/1";

    public JsonTypeInfo<State> StateJson => NodeStateJson.Default.AddressPoolState;

    public State Initial { get; } = new(null, Allocator<IpAddress>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Open open when state.Cidr == open.Cidr && Equals(state.Subnet, open.Subnet) => Decision.AcceptAndReply(new Reply.Opened()),
        Command.Open open => Decision.AcceptAndReply(new Reply.Opened(),
            new PoolEvent.PoolOpened(open.Cidr, open.Subnet is null ? PoolBlock.ReservedInPodCidr : 0, open.Subnet)),
        Command.AddBlock add when state.Blocks.Contains(add.Block) => Decision.AcceptAndReply(new Reply.Opened()),
        Command.AddBlock add => Decision.AcceptAndReply(new Reply.Opened(), new PoolEvent.BlockAdded(add.Block)),
        Command.RemoveBlock remove => RemoveBlock(state, remove),
        Command.Close when state.Cidr is null => Decision.AcceptAndReply(new Reply.Closed()),
        Command.Close when state.Allocator.Allocations.Count > 0 => Decision.Reject(RejectionCode.AddressesStillInUse,
            $"{state.Allocator.Allocations.Count} addresses of {state.Cidr} are held, the first by {state.Allocator.Allocations.Keys.First()}"),
        Command.Close close => Decision.AcceptAndReply(new Reply.Closed(), new PoolEvent.PoolClosed(state.Cidr.Value, close.Reason)),
        Command.Allocate allocate => Allocate(state, allocate, at),
        Command.Release release when state.Allocator.Allocations.TryGetValue(release.Attachment, out var address) =>
            Decision.AcceptAndReply(new Reply.Released(), new PoolEvent.AddressReleased(release.Attachment, address, at)),
        Command.Release => Decision.AcceptAndReply(new Reply.Released()),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        PoolEvent.PoolOpened opened => state.WithoutBlock(opened.Cidr) with { Cidr = opened.Cidr, Subnet = opened.Subnet },
        PoolEvent.PoolClosed => state with { Cidr = null, AddedBlocks = null },
        PoolEvent.BlockAdded added => state with { AddedBlocks = state.WithoutBlock(added.Block.Cidr).ExtraBlocks.Add(added.Block) },
        PoolEvent.BlockRemoved removed => state.WithoutBlock(removed.Cidr),
        PoolEvent.AddressAllocated taken => state with { Allocator = state.Allocator.Assign(taken.Attachment, taken.Address) },
        PoolEvent.AddressReleased released => state with { Allocator = state.Allocator.Release(released.Attachment, released.Address, released.At) },
        _ => throw new UnreachableException(e.ToString()),
    };

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static Decision RemoveBlock(State state, Command.RemoveBlock remove)
    {
        if (!state.ExtraBlocks.Any(block => block.Cidr == remove.Cidr))
            return Decision.AcceptAndReply(new Reply.Closed());
        return !remove.IsLost && state.OwnersIn(remove.Cidr).Any()
            ? Decision.Reject(RejectionCode.AddressesStillInUse, $"an address of {remove.Cidr} is held by {state.OwnersIn(remove.Cidr).First()}")
            : Decision.AcceptAndReply(new Reply.Closed(), new PoolEvent.BlockRemoved(remove.Cidr, remove.Reason));
    }

    private static Decision Allocate(State state, Command.Allocate command, DateTimeOffset at)
    {
        var (blocks, allocator) = (state.Blocks, state.Allocator);
        if (blocks.IsEmpty)
            return Decision.Reject(RejectionCode.PoolClosed, "this node has no pod CIDR yet");
        if (allocator.Allocations.TryGetValue(command.Attachment, out var held))
        {
            return command.Requested is { } other && other != held
                ? Decision.Reject(RejectionCode.AddressMismatch, $"{command.Attachment} already holds {held}, not {other}")
                : Decision.AcceptAndReply(ReplyFor(state, held));
        }
        if (command.Requested is { } requested)
            return AllocateRequested(state, command, requested, at);
        // Older blocks are filled first, so that the newer ones become empty and can be returned.
        foreach (var block in blocks)
        {
            if (block.NextFit(allocator.Last, address => allocator.IsAllocated(address) || allocator.IsQuarantined(address, at)) is { } next)
                return Assign(state, command.Attachment, next, wasQuarantined: false);
        }
        // Assign a quarantined address rather than refuse the pod. The event records that.
        return allocator.OldestQuarantined(address => state.BlockOf(address)?.IsReserved(address) == false) is { } quarantined
            ? Assign(state, command.Attachment, quarantined, wasQuarantined: true)
            : Decision.Reject(RejectionCode.PoolExhausted, $"all {state.CountUsable()} addresses of {state.ListBlocks()} are held");
    }

    private static Decision AllocateRequested(State state, Command.Allocate command, IpAddress address, DateTimeOffset at)
    {
        var isClaimed = command.IsClaimed && state.Subnet?.Cidr.Contains(address) == true;
        if ((isClaimed ? state.Blocks[0] : state.BlockOf(address)) is not { } block)
            return Decision.Reject(RejectionCode.AddressOutOfRange, $"{address} is not in this node's pod CIDR {state.ListBlocks()}");
        if (block.IsReserved(address))
            return Decision.Reject(RejectionCode.AddressReserved, $"{address} is reserved in {block.Cidr}");
        return state.Allocator.Owners.TryGetValue(address, out var holder)
            ? Decision.Reject(RejectionCode.AddressInUse, $"{address} is held by {holder}")
            : Assign(state, command.Attachment, address, wasQuarantined: block.Claim is null && state.Allocator.IsQuarantined(address, at));
    }

    private static Decision Assign(State state, AttachmentId attachment, IpAddress address, bool wasQuarantined) =>
        Decision.AcceptAndReply(ReplyFor(state, address), new PoolEvent.AddressAllocated(attachment, address, wasQuarantined));

    // A pod gets the prefix length of the whole subnet, because the ARP and ND responder answers for all of it.
    private static Reply.Allocated ReplyFor(State state, IpAddress address)
    {
        var block = state.BlockOf(address) ?? state.Blocks[0];
        return new(new AddressPrefix(address, (block.Subnet?.Cidr ?? block.Cidr).PrefixLength), block.Subnet?.Gateway ?? block.Cidr.At(1));
    }
}
