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
    /// <param name="Blocks">The blocks that this node's pods get addresses from; one for each subnet, IPv4 first, and then those added later.</param>
    /// <param name="Uplink">Where the network's machines outside of the cluster are; null if this node does not join them.</param>
    /// <param name="IsRouted">The cluster's router joins the network with all others that are routed.</param>
    /// <param name="Transits">The pods that pass on packets of others there, on any node; null: none.</param>
    public sealed record NetworkJoined(
        NetworkName Network, Vni Vni, int ConntrackZone, ImmutableArray<NetworkSubnet> Subnets, ImmutableArray<Cidr> Blocks,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] NetworkUplink? Uplink = null,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsRouted = false,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<NetworkTransit>? Transits = null)
        : NetworkEvent, IInterningEvent
    {
        public override NetworkName Network { get; init; } = Network;

        [JsonIgnore]
        public ImmutableArray<(long Id, string Text)> Texts
        {
            get
            {
                var cause = CauseSet.Of(new PersistenceId("network", Network.Value));
                return [(cause.Id, cause.Text)];
            }
        }

        /// <summary>The block of each family that the node keeps until it leaves the network.</summary>
        public IEnumerable<Cidr> FirstBlocks() => Blocks.DistinctBy(block => block.IsV6);

        public override string Describe() => $"network {Network} joined: VNI {Vni}, conntrack zone {ConntrackZone}, "
            + $"{string.Join(", ", Blocks)} of {string.Join(", ", Subnets.Select(s => s.Cidr))}{(Uplink is null ? "" : $", joined with {Uplink}")}{(IsRouted ? ", routed" : "")}"
            + (Transits is { } transits ? $", through {string.Join(", ", transits)}" : "");
    }

    /// <summary>
    /// The node has no pod of the network left, and gives no more addresses of its blocks. Next it returns the blocks to the cluster.
    /// </summary>
    public sealed record NetworkLeft(NetworkName Network, string Reason) : NetworkEvent, ISyncedEvent
    {
        public override NetworkName Network { get; init; } = Network;

        public override string Describe() => $"network {Network} left: {Reason}";
    }
}

/// <summary>An interface of the node behind which are machines of a virtual network.</summary>
/// <param name="OfPort">Its port on Fabric's bridge.</param>
/// <param name="VlanId">The tag that the network's frames have there; null: none.</param>
public sealed record NetworkUplink(
    InterfaceName Interface, OfPort OfPort, [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ushort? VlanId = null)
{
    public override string ToString() => VlanId is null ? $"{Interface}" : $"{Interface}, VLAN {VlanId}";
}
