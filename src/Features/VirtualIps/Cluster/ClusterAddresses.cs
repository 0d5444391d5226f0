using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Cluster;
using Fabric.Messages;

namespace Fabric.VirtualIps;

/// <summary>
/// An address has one holder, or several that share it by one key and have no port in common. A holder has at most one address of each family.
/// </summary>
/// <remarks>
/// Only the singletons' holder writes this stream; should there be two for a moment, compare-and-set keeps them apart. What was given stays with its
/// holder whatever becomes of the pool, because clients know the address.
/// </remarks>
public sealed class ClusterAddresses : IEntity<ClusterAddresses.State>
{
    public const string PersistenceKind = "addresses";

    /// <summary>The level of the release that brought the stream. No earlier one reads it, so such events need not wait until an upgrade is final.</summary>
    public const int FirstEventLevel = 2;

    public static ClusterStream<State> Stream { get; } = new(new ClusterAddresses(), IsShared: false, FirstEventLevel);

    public static PersistenceId Id(string cluster) => new(PersistenceKind, cluster);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        public sealed record SetPool(string Pool, ImmutableArray<AddressRange> Ranges) : Command;

        public sealed record RemovePool(string Pool, string Reason) : Command;

        /// <summary>Gives a holder an address of one family. It keeps the one that it has, unless it asks for another that is free.</summary>
        /// <param name="Pools">Those that serve it, the first one first.</param>
        /// <param name="Wished">This address and no other; null: any.</param>
        /// <param name="Known">The address that its clients know, which it gets if that is free.</param>
        /// <param name="Sharing">Null: it shares its address with nobody.</param>
        public sealed record Give(AddressOwner Holder, bool IsV6, ImmutableArray<string> Pools, IpAddress? Wished = null, IpAddress? Known = null,
            AddressSharing? Sharing = null) : Command
        {
            /// <summary>Whether it has <c>externalTrafficPolicy: Local</c>.</summary>
            public bool IsLocal { get; init; }

            /// <summary>
            /// The holders with its sharing key that may need the address on another node, by uid, each with its own <see cref="IsLocal"/>.
            /// </summary>
            public ImmutableDictionary<string, bool> Incompatible { get; init; } = ImmutableDictionary<string, bool>.Empty;

            /// <summary>The addresses in the statuses of all objects. Another load balancer may have assigned them.</summary>
            public ImmutableDictionary<IpAddress, AddressOwner> Published { get; init; } = ImmutableDictionary<IpAddress, AddressOwner>.Empty;
        }

        public sealed record Return(AddressOwner Holder, IpAddress Address, string Reason) : Command;

        /// <summary>Ends the rest of addresses that have rested by the caller's own clock, unless they have been given or returned since.</summary>
        public sealed record EndQuarantine(ImmutableSortedDictionary<IpAddress, AddressQuarantine> Rested) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        /// <param name="Address">Null: it has lost the one that it shared, because another holder has one of its new ports. It may ask anew.</param>
        public sealed record Given(IpAddress? Address) : Reply;

        /// <summary>It is as the command asks for.</summary>
        public sealed record Done : Reply;
    }

    /// <summary>One holder's right to an address.</summary>
    public sealed record Use(string Pool, AddressOwner Holder, DateTimeOffset Since, AddressSharing? Sharing);

    /// <param name="Holder">Who had the address last, and gets it back at once if it comes again.</param>
    public sealed record AddressQuarantine(string Pool, AddressOwner Holder, DateTimeOffset Since);

    /// <param name="Pools">Those that give addresses, by name.</param>
    /// <param name="Held">Never without a use.</param>
    public sealed record State(
        ImmutableSortedDictionary<string, ImmutableArray<AddressRange>> Pools,
        ImmutableSortedDictionary<IpAddress, ImmutableArray<Use>> Held,
        ImmutableSortedDictionary<IpAddress, AddressQuarantine> Resting)
    {
        private AddressIndex? _index;

        // The order is ordinal after reading a snapshot too: an order that depends on a culture would differ between nodes.
        public ImmutableSortedDictionary<string, ImmutableArray<AddressRange>> Pools { get; init; } = Pools.WithComparers(StringComparer.Ordinal);

        public ImmutableSortedDictionary<IpAddress, ImmutableArray<Use>> Held
        {
            get;
            init => (field, _index) = (value, null);
        } = Held;

        public ImmutableSortedDictionary<IpAddress, AddressQuarantine> Resting
        {
            get;
            init => (field, _index) = (value, null);
        } = Resting;

        /// <summary>Follows from the rest, so no snapshot has it. In a <c>with</c> it comes last: each change of the rest drops it.</summary>
        internal AddressIndex Index
        {
            get => _index ??= AddressIndex.Of(this);
            init => _index = value;
        }

        public (IpAddress Address, Use Use)? Find(string holderUid, bool isV6) => Index.Holders.TryGetValue((holderUid, isV6), out var address)
            ? (address, Held[address].First(u => u.Holder.Uid == holderUid))
            : null;

        /// <summary>How many of a pool's addresses are held, rest, and can be given now.</summary>
        public (int Used, int Resting, long Free) Count(ImmutableArray<AddressRange> ranges)
        {
            var (used, resting) = Index.Count(ranges);
            var all = ranges.Aggregate(UInt128.Zero, (sum, r) => sum > UInt128.MaxValue - r.Size ? UInt128.MaxValue : sum + r.Size);
            return (used, resting, (long)UInt128.Min(long.MaxValue, all - (UInt128)(used + resting)));
        }
    }

    public string Kind => PersistenceKind;

    public StreamKind StreamKind => StreamKind.Decision;

    public string StateManifest => "cluster-addresses-state/1";

    public JsonTypeInfo<State> StateJson => VirtualIpStateJson.Default.ClusterAddressesState;

    public State Initial { get; } = new(
        ImmutableSortedDictionary<string, ImmutableArray<AddressRange>>.Empty, ImmutableSortedDictionary<IpAddress, ImmutableArray<Use>>.Empty,
        ImmutableSortedDictionary<IpAddress, AddressQuarantine>.Empty);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.SetPool set => Done(state.Pools.TryGetValue(set.Pool, out var ranges) && ranges.SequenceEqual(set.Ranges)
            ? []
            : [new ClusterAddressEvent.AddressPoolSet(set.Pool, set.Ranges)]),
        Command.RemovePool remove => Done(state.Pools.ContainsKey(remove.Pool)
            ? [new ClusterAddressEvent.AddressPoolRemoved(remove.Pool, remove.Reason)]
            : []),
        Command.Give give => AddressAllocator.Give(state, give, at),
        Command.Return back => Done(state.Held.TryGetValue(back.Address, out var uses) && uses.FirstOrDefault(u => u.Holder.Uid == back.Holder.Uid) is { } use
            ? [new ClusterAddressEvent.AddressReturned(back.Address, use.Holder, back.Reason, at)]
            : []),
        Command.EndQuarantine end => Done(end.Rested.Where(r => state.Resting.GetValueOrDefault(r.Key) == r.Value).Select(r => r.Key).ToImmutableArray()
            is { IsEmpty: false } rested ? [new ClusterAddressEvent.AddressesRested(rested)] : []),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        ClusterAddressEvent.AddressPoolSet x => state with { Pools = state.Pools.SetItem(x.Pool, x.Ranges) },
        ClusterAddressEvent.AddressPoolRemoved x => state with { Pools = state.Pools.Remove(x.Pool) },
        ClusterAddressEvent.AddressGiven x => AddressIndex.Follow(state, state with
        {
            Held = state.Held.SetItem(x.Address, [.. OthersAt(state, x.Address, x.Holder.Uid), new Use(x.Pool, x.Holder, x.At, x.Sharing)]),
            Resting = state.Resting.Remove(x.Address),
        }, [x.Address]),
        ClusterAddressEvent.AddressReturned x => AddressIndex.Follow(state, Returned(state, x), [x.Address]),
        ClusterAddressEvent.AddressesRested x => AddressIndex.Follow(state, state with { Resting = state.Resting.RemoveRange(x.Addresses) }, x.Addresses),
        _ => throw new UnreachableException(e.ToString()),
    };

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static State Returned(State state, ClusterAddressEvent.AddressReturned e)
    {
        var left = OthersAt(state, e.Address, e.Holder.Uid).ToImmutableArray();
        if (!left.IsEmpty)
            return state with { Held = state.Held.SetItem(e.Address, left) };
        var pool = state.Held.GetValueOrDefault(e.Address, []).FirstOrDefault()?.Pool ?? "";
        return state with { Held = state.Held.Remove(e.Address), Resting = state.Resting.SetItem(e.Address, new AddressQuarantine(pool, e.Holder, e.At)) };
    }

    internal static IEnumerable<Use> OthersAt(State state, IpAddress address, string holderUid) =>
        state.Held.GetValueOrDefault(address, []).Where(u => u.Holder.Uid != holderUid);

    private static Decision Done(ImmutableArray<IEvent> events) => new Decision.Accepted(events, new Reply.Done());
}
