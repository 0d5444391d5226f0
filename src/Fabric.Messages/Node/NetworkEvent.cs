using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>The stream <c>node-networks/NODE</c>: the virtual networks that a node takes part in.</summary>
public abstract record NetworkEvent : IEvent
{
    private NetworkEvent()
    {
    }

    public abstract string Describe();

    public abstract NetworkName Network { get; init; }

    /// <summary>The node takes part in the network. The event replaces what was known of the network on this node.</summary>
    /// <param name="ConntrackZone">The network's zone on this node, 1–65535. Routed networks share one; others have one of their own.</param>
    /// <param name="Blocks">The CIDRs that this node's pods get addresses from; one for each subnet, IPv4 first, and then those added later.</param>
    /// <param name="Uplink">The interface to the network's hosts outside the cluster; null if this node has none.</param>
    /// <param name="IsRouted">Whether traffic is routed between this network and all other routed networks.</param>
    /// <param name="Transits">The pods on any node that forward this network's traffic for a service chain; null if there are none.</param>
    public sealed record NetworkJoined(
        NetworkName Network, Vni Vni, int ConntrackZone, ImmutableArray<NetworkSubnet> Subnets, ImmutableArray<Cidr> Blocks,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkUplink? Uplink = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsRouted = false,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<TransitPod>? Transits = null)
        : NetworkEvent, IInterningEvent
    {
        public override NetworkName Network { get; init; } = Network;

        /// <summary>The journal's string table entries for this event. They map the ID in a flow's cookie to its stream.</summary>
        [JsonIgnore]
        public ImmutableArray<(long Id, string Text)> Texts
        {
            get
            {
                var cause = CookieCause.Of(new PersistenceId("network", Network.Value));
                return [(cause.Id, cause.Text)];
            }
        }

        /// <summary>The block of each family that the node keeps until it leaves the network.</summary>
        public IEnumerable<Cidr> FirstBlocks() => Blocks.DistinctBy(block => block.IsV6);

        public override string Describe() => $"network {Network} joined: VNI {Vni}, conntrack zone {ConntrackZone}, "
            + $"{string.Join(", ", Blocks)} of {string.Join(", ", Subnets.Select(s => s.Cidr))}{(Uplink is null ? "" : $", uplink {Uplink}")}{(IsRouted ? ", routed" : "")}"
            + (Transits is { } transits ? $", through {string.Join(", ", transits)}" : "");
    }

    /// <summary>
    /// The node has no pod of the network left, and stops allocating addresses from its blocks. Next it releases the blocks to the cluster.
    /// </summary>
    public sealed record NetworkLeft(NetworkName Network, string Reason) : NetworkEvent, ISyncedEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"network {Network} left: {Reason}";
    }
}

/// <summary>A node interface that connects a virtual network to hosts outside the cluster.</summary>
/// <param name="OfPort">Its port on Fabric's bridge.</param>
/// <param name="VlanId">The network's VLAN tag on that interface; null if untagged.</param>
public sealed record NetworkUplink(
    InterfaceName Interface, OfPort OfPort, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ushort? VlanId = null)
{
    public override string ToString() => VlanId is null ? $"{Interface}" : $"{Interface}, VLAN {VlanId}";
}
