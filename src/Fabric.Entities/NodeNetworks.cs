using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Actors;
using Fabric.Messages;

namespace Fabric.Entities;

/// <summary>The virtual networks that this node has joined. Routed networks share one conntrack zone, and every other network has its own.</summary>
/// <remarks>
/// A connection between two routed networks needs the same conntrack entry in both directions. Sharing a zone is safe because their subnets do not
/// overlap.
/// </remarks>
public sealed class NodeNetworks : IEntity<NodeNetworks.State>
{
    public const string PersistenceKind = "node-networks";

    /// <summary>Zone 0 is the host's own, and zone 1 is left to other users on the host.</summary>
    public const int FirstZone = 2;

    /// <summary>The zones above it are those of interfaces on user-managed bridges.</summary>
    public const int LastZone = 0xEFFF;

    /// <summary>The default network's zone. No other network gets it.</summary>
    public const int DefaultZone = 0xFAB;

    /// <summary>The zone of connections to Services. No network gets it.</summary>
    public const int ServiceZone = 0xFAC;

    /// <summary>
    /// The zone for SNAT of Service connections from the host and external clients, which gives them a source that the endpoint can reply to.
    /// </summary>
    public const int MasqueradeZone = 0xFAD;

    public static PersistenceId Id(NodeName node) => new(PersistenceKind, node.Value);

    public abstract record Command : ICommand
    {
        private Command()
        {
        }

        /// <param name="PreferredZone">The zone that the network had before the journal was lost; null for any.</param>
        /// <param name="IsConfirmed">The cluster store has just confirmed that this node still owns the blocks.</param>
        /// <param name="Uplink">Used only when the node first joins the network. Afterwards, <see cref="SetUplink"/> changes it.</param>
        public sealed record Join(NetworkName Network, Vni Vni, ImmutableArray<NetworkSubnet> Subnets, ImmutableArray<Cidr> Blocks,
            int? PreferredZone = null, bool IsConfirmed = false, NetworkUplink? Uplink = null, bool IsRouted = false) : Command;

        public sealed record SetUplink(NetworkName Network, NetworkUplink? Uplink) : Command;

        /// <param name="Transits">The pods that forward a service chain's traffic on the network, in a fixed order.</param>
        public sealed record SetTransits(NetworkName Network, ImmutableArray<TransitPod> Transits) : Command;

        public sealed record Leave(NetworkName Network, string Reason) : Command;
    }

    public abstract record Reply : IReply
    {
        private Reply()
        {
        }

        public sealed record Joined : Reply;

        public sealed record Left : Reply;
    }

    /// <param name="LastAssignedZone">The zone that was allocated last. The next search starts after it, to avoid reusing a freed zone soon.</param>
    public sealed record State(ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined> Networks,
        [property: JsonPropertyName("lastGiven")] int LastAssignedZone);

    public string Kind => PersistenceKind;

    public string StateManifest => "node-networks-state/1";

    public JsonTypeInfo<State> StateJson => NodeStateJson.Default.NodeNetworksState;

    public State Initial { get; } = new(ImmutableSortedDictionary<NetworkName, NetworkEvent.NetworkJoined>.Empty, 0);

    public Decision Decide(State state, ICommand command, DateTimeOffset at) => command switch
    {
        Command.Join join => Join(state, join),
        Command.SetUplink set when state.Networks.TryGetValue(set.Network, out var existing) && existing.Uplink != set.Uplink =>
            Decision.AcceptAndReply(new Reply.Joined(), existing with { Uplink = set.Uplink }),
        Command.SetTransits set when state.Networks.TryGetValue(set.Network, out var existing) && !(existing.Transits ?? []).SequenceEqual(set.Transits) =>
            Decision.AcceptAndReply(new Reply.Joined(), existing with { Transits = set.Transits.IsEmpty ? null : set.Transits }),
        Command.SetTransits => Decision.AcceptAndReply(new Reply.Joined()),
        Command.SetUplink => Decision.AcceptAndReply(new Reply.Joined()),
        Command.Leave leave when state.Networks.ContainsKey(leave.Network) =>
            Decision.AcceptAndReply(new Reply.Left(), new NetworkEvent.NetworkLeft(leave.Network, leave.Reason)),
        Command.Leave => Decision.AcceptAndReply(new Reply.Left()),
        _ => throw new UnreachableException(command.ToString()),
    };

    public State Evolve(State state, IEvent e) => e switch
    {
        NetworkEvent.NetworkJoined joined => new State(state.Networks.SetItem(joined.Network, joined),
            IsZoneInUse(state, joined.ConntrackZone) ? state.LastAssignedZone : joined.ConntrackZone),
        NetworkEvent.NetworkLeft left => state with { Networks = state.Networks.Remove(left.Network) },
        _ => throw new UnreachableException(e.ToString()),
    };

    public IEnumerable<Effect> React(State state, IEvent e) => [];

    public IEnumerable<Effect> Resume(State state) => [];

    private static Decision Join(State state, Command.Join join)
    {
        var existing = state.Networks.GetValueOrDefault(join.Network);
        // The old network's pods keep its VNI, so they stay apart from the new network of the same name.
        if (existing is not null && existing.Vni != join.Vni)
        {
            return Decision.Reject(RejectionCode.NetworkRecreated, $"network {join.Network} was recreated with VNI {join.Vni}, and "
                + $"pods of the old one (VNI {existing.Vni}) are still here: delete them first");
        }
        if (existing is not null && !join.IsConfirmed && existing.IsRouted == join.IsRouted
            && existing.Subnets.SequenceEqual(join.Subnets) && existing.Blocks.SequenceEqual(join.Blocks))
            return Decision.AcceptAndReply(new Reply.Joined());
        var others = state.Networks.Remove(join.Network).Values;
        var shared = join.IsRouted ? others.FirstOrDefault(n => n.IsRouted)?.ConntrackZone : null;
        var dedicated = existing?.ConntrackZone is { } before && others.All(n => n.ConntrackZone != before)
            ? existing.ConntrackZone
            : AllocateZone(state, join.PreferredZone);
        if ((shared ?? dedicated) is not { } zone)
            return Decision.Reject(RejectionCode.ZonesExhausted, "every conntrack zone of this node belongs to a network");
        var uplink = existing is null ? join.Uplink : existing.Uplink;
        return Decision.AcceptAndReply(new Reply.Joined(),
            new NetworkEvent.NetworkJoined(join.Network, join.Vni, zone, join.Subnets, join.Blocks, uplink, join.IsRouted, existing?.Transits));
    }

    private static bool IsZoneInUse(State state, int zone) => state.Networks.Values.Any(n => n.ConntrackZone == zone);

    private static int? AllocateZone(State state, int? preferred)
    {
        var taken = state.Networks.Values.Select(n => n.ConntrackZone).Concat([DefaultZone, ServiceZone, MasqueradeZone]).ToHashSet();
        if (preferred is { } former && !taken.Contains(former))
            return former;
        const int Zones = LastZone - FirstZone + 1;
        var start = state.LastAssignedZone < FirstZone ? 0 : state.LastAssignedZone - FirstZone + 1;
        for (var i = 0; i < Zones; i++)
        {
            var zone = FirstZone + (start + i) % Zones;
            if (!taken.Contains(zone))
                return zone;
        }
        return null;
    }
}
