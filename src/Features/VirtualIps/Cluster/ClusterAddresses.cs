using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>
/// Allocates virtual IPs from the cluster's address pools.
/// An address has one owner, or several that have the same sharing key and no port in common. An owner has at most one address of each family.
/// </summary>
/// <remarks>
/// Only the leader writes this stream; if there are briefly two leaders, compare-and-set serializes them. An allocated address stays with its owner even if the
/// pool changes or is deleted, because clients know the address.
/// </remarks>
public sealed class ClusterAddresses : IReplicatedEntity<ClusterAddresses.State>
{
    public const string PersistenceKind = "addresses";

    public static ClusterStream<State> Stream { get; } = new(new ClusterAddresses(), IsShared: false);

    public static PersistenceId Id(string cluster) => new(PersistenceKind, cluster);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        public sealed record SetPool(string Pool, ImmutableArray<AddressRange> Ranges) : Command;

        public sealed record RemovePool(string Pool, string Reason) : Command;

        /// <summary>Allocates an address of one family. An owner keeps its current address, unless it requests or publishes another that is free.</summary>
        /// <param name="Pools">The matching pools, in order of preference.</param>
        /// <param name="Requested">The specific address that the owner requests; null for any.</param>
        /// <param name="Preferred">The address in the owner's status.</param>
        /// <param name="Sharing">The owner's sharing key and ports; null if it does not share its address.</param>
        public sealed record AllocateIp(AddressOwner Owner, bool IsV6, ImmutableArray<string> Pools, IpAddress? Requested = null, IpAddress? Preferred = null,
            AddressSharing? Sharing = null) : Command
        {
            /// <summary>Whether the owner has <c>externalTrafficPolicy: Local</c>.</summary>
            public bool IsLocal { get; init; }

            /// <summary>The owners with its sharing key that may need the address on another node, by uid, each with its own <see cref="IsLocal"/>.</summary>
            public ImmutableDictionary<string, bool> Incompatible { get; init; } = ImmutableDictionary<string, bool>.Empty;

            /// <summary>The uids of the owners with its sharing key whose namespace it does not permit, or that don't permit its own.</summary>
            public ImmutableHashSet<string> Forbidden { get; init; } = [];

            /// <summary>The addresses in the statuses of all objects. Another load balancer may have assigned them.</summary>
            public ImmutableDictionary<IpAddress, AddressOwner> Published { get; init; } = ImmutableDictionary<IpAddress, AddressOwner>.Empty;

            public LanFindings Lan { get; init; } = LanFindings.None;
        }

        public sealed record ReleaseIp(AddressOwner Owner, IpAddress Address, string Reason) : Command;

        /// <summary>Ends quarantines that have expired by the caller's clock, unless the addresses have been allocated or released since.</summary>
        public sealed record EndQuarantine(ImmutableSortedDictionary<IpAddress, AddressQuarantine> Expired) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        /// <param name="Address">
        /// Null if the owner has lost its address, because it can no longer share it with the other owners. It may request a new one.
        /// </param>
        public sealed record IpAllocated(IpAddress? Address) : Reply;

        /// <summary>Nothing was allocated, because another machine may have the chosen address. Repeat the command with a probe's result.</summary>
        public sealed record ProbeNeeded(IpAddress Address) : Reply;

        /// <summary>The state matches the command.</summary>
        public sealed record Done : Reply;
    }

    /// <summary>The allocation of an address to one owner.</summary>
    public sealed record VirtualIpAllocation(
        string Pool, [property: JsonPropertyName("holder")] AddressOwner Owner, DateTimeOffset Since, AddressSharing? Sharing);

    /// <param name="Owner">The last owner, which gets the address back immediately if it is recreated.</param>
    public sealed record AddressQuarantine(string Pool, [property: JsonPropertyName("holder")] AddressOwner Owner, DateTimeOffset Since);

    /// <param name="Pools">The active pools, by name.</param>
    /// <param name="Allocations">The allocated addresses, each with one allocation per owner.</param>
    public sealed record State(
        ImmutableSortedDictionary<string, ImmutableArray<AddressRange>> Pools,
        ImmutableSortedDictionary<IpAddress, ImmutableArray<VirtualIpAllocation>> Allocations,
        ImmutableSortedDictionary<IpAddress, AddressQuarantine> Quarantined)
    {
        private AddressIndex? _index;

        // The order is ordinal after reading a snapshot too: an order that depends on a culture would differ between nodes.
        public ImmutableSortedDictionary<string, ImmutableArray<AddressRange>> Pools { get; init; } = Pools.WithComparers(StringComparer.Ordinal);

        [JsonPropertyName("held")]
        public ImmutableSortedDictionary<IpAddress, ImmutableArray<VirtualIpAllocation>> Allocations
        {
            get;
            init => (field, _index) = (value, null);
        } = Allocations;

        [JsonPropertyName("resting")]
        public ImmutableSortedDictionary<IpAddress, AddressQuarantine> Quarantined
        {
            get;
            init => (field, _index) = (value, null);
        } = Quarantined;

        /// <summary>Derived from the other properties, so snapshots omit it. Set it last in a <c>with</c>, because changing the others resets it.</summary>
        internal AddressIndex Index
        {
            get => _index ??= AddressIndex.Of(this);
            init => _index = value;
        }

        public (IpAddress Address, VirtualIpAllocation Allocation)? Find(string ownerUid, bool isV6) =>
            Index.ByOwner.TryGetValue((ownerUid, isV6), out var address) ? (address, Allocations[address].First(u => u.Owner.Uid == ownerUid)) : null;

        /// <summary>The addresses of a range that are neither allocated nor quarantined, in order.</summary>
        public IEnumerable<IpAddress> FreeAddresses(AddressRange range)
        {
            var free = Index.LowestFree(range);
            while (free is { } address)
            {
                yield return address;
                free = address == range.Last ? null : Index.LowestFree(new AddressRange(address.Plus(1), range.Last));
            }
        }

        /// <summary>How many of a pool's addresses are allocated, quarantined and free.</summary>
        public (int Used, int Quarantined, long Free) Count(ImmutableArray<AddressRange> ranges)
        {
            var (used, quarantined) = Index.Count(ranges);
            var all = ranges.Aggregate(UInt128.Zero, (sum, r) => sum > UInt128.MaxValue - r.Size ? UInt128.MaxValue : sum + r.Size);
            return (used, quarantined, (long)UInt128.Min(long.MaxValue, all - (UInt128)(used + quarantined)));
        }
    }

    public string Kind => PersistenceKind;

    public string StateManifest => "cluster-addresses-state/1";

    public JsonTypeInfo<State> StateJson => VirtualIpStateJson.Default.ClusterAddressesState;

    public State Initial { get; } = new(
        ImmutableSortedDictionary<string, ImmutableArray<AddressRange>>.Empty, ImmutableSortedDictionary<IpAddress, ImmutableArray<VirtualIpAllocation>>.Empty,
        ImmutableSortedDictionary<IpAddress, AddressQuarantine>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.SetPool set => Done(state.Pools.TryGetValue(set.Pool, out var ranges) && ranges.SequenceEqual(set.Ranges)
            ? []
            : [new ClusterAddressEvent.AddressPoolSet(set.Pool, set.Ranges)]),
        Command.RemovePool remove => Done(state.Pools.ContainsKey(remove.Pool)
            ? [new ClusterAddressEvent.AddressPoolRemoved(remove.Pool, remove.Reason)]
            : []),
        Command.AllocateIp allocate => AddressAllocator.Allocate(state, allocate, at),
        Command.ReleaseIp release => Done(state.Allocations.TryGetValue(release.Address, out var allocations)
            && allocations.FirstOrDefault(u => u.Owner.Uid == release.Owner.Uid) is { } allocation
            ? [new ClusterAddressEvent.VirtualIpReleased(release.Address, allocation.Owner, release.Reason, at)]
            : []),
        Command.EndQuarantine end => Done(end.Expired.Where(r => state.Quarantined.GetValueOrDefault(r.Key) == r.Value).Select(r => r.Key).ToImmutableArray()
            is { IsEmpty: false } expired ? [new ClusterAddressEvent.VirtualIpQuarantineEnded(expired)] : []),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        ClusterAddressEvent.AddressPoolSet x => state with { Pools = state.Pools.SetItem(x.Pool, x.Ranges) },
        ClusterAddressEvent.AddressPoolRemoved x => state with { Pools = state.Pools.Remove(x.Pool) },
        ClusterAddressEvent.VirtualIpAllocated x => AddressIndex.Reindex(state, state with
        {
            Allocations = state.Allocations.SetItem(
                x.Address, [.. OtherAllocations(state, x.Address, x.Owner.Uid), new VirtualIpAllocation(x.Pool, x.Owner, x.At, x.Sharing)]),
            Quarantined = state.Quarantined.Remove(x.Address),
        }, [x.Address]),
        ClusterAddressEvent.VirtualIpReleased x => AddressIndex.Reindex(state, ApplyRelease(state, x), [x.Address]),
        ClusterAddressEvent.VirtualIpQuarantineEnded x =>
            AddressIndex.Reindex(state, state with { Quarantined = state.Quarantined.RemoveRange(x.Addresses) }, x.Addresses),
        _ => throw new UnreachableException(e.ToString()),
    };

    /// <remarks>An allocation made after the store lost its data wins, because it is already in its owner's status.</remarks>
    public State Merge(StateMerge<State> merge)
    {
        var allocated = merge.Stored.Allocations.Where(h => !merge.Base.Allocations.ContainsKey(h.Key)).ToList();
        var owners = allocated.SelectMany(h => h.Value.Select(allocation => (allocation.Owner.Uid, h.Key.IsV6))).ToHashSet();
        var merged = merge.MergeEntries(s => s.Allocations).SetItems(allocated);
        foreach (var (address, allocations) in merged.RemoveRange(allocated.Select(h => h.Key)))
        {
            var remaining = allocations.RemoveAll(allocation => !owners.Add((allocation.Owner.Uid, address.IsV6)));
            merged = remaining.IsEmpty ? merged.Remove(address) : merged.SetItem(address, remaining);
        }

        return new State(merge.MergeEntries(s => s.Pools), merged, merge.MergeEntries(s => s.Quarantined).RemoveRange(merged.Keys));
    }

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static State ApplyRelease(State state, ClusterAddressEvent.VirtualIpReleased e)
    {
        var remaining = OtherAllocations(state, e.Address, e.Owner.Uid).ToImmutableArray();
        if (!remaining.IsEmpty)
            return state with { Allocations = state.Allocations.SetItem(e.Address, remaining) };
        var pool = state.Allocations.GetValueOrDefault(e.Address, []).FirstOrDefault()?.Pool ?? "";
        var quarantine = new AddressQuarantine(pool, e.Owner, e.At);
        return state with { Allocations = state.Allocations.Remove(e.Address), Quarantined = state.Quarantined.SetItem(e.Address, quarantine) };
    }

    internal static IEnumerable<VirtualIpAllocation> OtherAllocations(State state, IpAddress address, string ownerUid) =>
        state.Allocations.GetValueOrDefault(address, []).Where(u => u.Owner.Uid != ownerUid);

    private static Decision Done(ImmutableArray<IEvent> events) => new Decision.Accepted(events, new Reply.Done());
}
