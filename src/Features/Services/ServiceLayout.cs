using Fabric.Entities;
using Fabric.Ovs.OpenFlow;

namespace Fabric.Services;

/// <summary>The tables, conntrack zones, register bits and ct_mark bits of Services (docs/ovs-pipeline.md).</summary>
public sealed class ServiceLayout : IFeatureTables
{
    /// <summary>Matches local pods' packets to the node ports of any node.</summary>
    public const PipelineTable NodePortTable = (PipelineTable)45;

    /// <summary>Matches local pods' packets to the host ports of any node.</summary>
    public const PipelineTable HostPortTable = (PipelineTable)46;

    /// <summary>Checks that a relayed packet comes from the same node as its connection's first one.</summary>
    public const PipelineTable RelaySourceTable = (PipelineTable)51;

    /// <summary>Tunnels the replies of a relayed connection to its entry node.</summary>
    public const PipelineTable RelayReplyTable = (PipelineTable)113;

    /// <summary>Changes the source port of a connection that clashes with another one after DNAT.</summary>
    public const PipelineTable SourcePortTable = (PipelineTable)52;

    /// <summary>Handles the result of the lookup in the Service zone. Packets of established connections continue after NAT.</summary>
    public const PipelineTable ConntrackTable = (PipelineTable)57;

    /// <summary>The last endpoint of each client, for Services with session affinity. Open vSwitch learns these flows itself.</summary>
    public const PipelineTable AffinityTable = (PipelineTable)60;

    /// <summary>Chooses an endpoint by the Service port's select group.</summary>
    public const PipelineTable LoadBalanceTable = (PipelineTable)70;

    /// <summary>Applies DNAT to the endpoint that session affinity selected.</summary>
    public const PipelineTable EndpointDnatTable = (PipelineTable)80;

    /// <summary>Looks up packets after DNAT in their network's conntrack zone, and returns hairpin traffic to its pod.</summary>
    public const PipelineTable EndpointConntrackTable = (PipelineTable)82;

    /// <summary>Forwards Service connections of the host and of external clients after SNAT, and the host's replies.</summary>
    public const PipelineTable SourceTable = (PipelineTable)84;

    /// <summary>
    /// The zone for DNAT from a Service to its endpoint. It is separate from the network's zone, in which policies see the endpoint's address.
    /// </summary>
    public const ushort ServiceZone = NodeNetworks.ServiceZone;

    /// <inheritdoc cref="NodeNetworks.MasqueradeZone"/>
    public const ushort MasqueradeZone = NodeNetworks.MasqueradeZone;

    /// <summary>reg0[6]: the Service has no endpoint, so the host must reject the connection.</summary>
    public static Subfield Refused { get; } = OxmField.Registers[0][6, 6];

    /// <summary>reg0[7]: the source was changed: an outside client's address to the gateway's, or a pod's port after a clash.</summary>
    public static Subfield Masqueraded { get; } = OxmField.Registers[0][7, 7];

    /// <summary>reg0[8]: a reply that arrives from or through the host, for a Service connection that the bridge forwarded there.</summary>
    public static Subfield HostReply { get; } = OxmField.Registers[0][8, 8];

    /// <summary>reg0[9]: a mid-stream packet to a Service has been looked up in its network's zone, to find an existing connection.</summary>
    public static Subfield ZoneChecked { get; } = OxmField.Registers[0][9, 9];

    /// <summary>reg0[11]: the packet has been looked up in the Services' zone without translation (<c>ServiceLookupFlows</c>).</summary>
    public static Subfield LookedUp { get; } = OxmField.Registers[0][11, 11];

    /// <summary>reg0[12]: the packet has been checked for a source port clash after DNAT (<c>SourcePortFlows</c>).</summary>
    public static Subfield PortChecked { get; } = OxmField.Registers[0][12, 12];

    /// <summary>reg0[13]: the fragments of a datagram that is not to a Service have been released again (<c>UserspaceFragmentFlows</c>).</summary>
    public static Subfield Reordered { get; } = OxmField.Registers[0][13, 13];

    /// <summary>reg0[22]: a peer has relayed the packet from an external client.</summary>
    public static Subfield Relayed { get; } = OxmField.Registers[0][22, 22];

    /// <summary>reg0[23]: an external client's source port was changed, because the same one has arrived through another node.</summary>
    public static Subfield Remapped { get; } = OxmField.Registers[0][23, 23];

    /// <summary>reg0[24]: the endpoint is on a peer that accepts no relayed packets.</summary>
    public static Subfield NeedsMasquerade { get; } = OxmField.Registers[0][24, 24];

    /// <summary>reg0[25]: a pod's packet to an address of the peer in <see cref="PeerLow"/> and <see cref="PeerHigh"/>.</summary>
    public static Subfield ToPeerAddress { get; } = OxmField.Registers[0][25, 25];

    /// <summary>reg11, and reg12[0..15] above it: the 48-bit number of the peer that relayed the packet, or whose address it goes to.</summary>
    public static Subfield PeerLow { get; } = OxmField.Registers[11].All;

    /// <inheritdoc cref="PeerLow"/>
    public static Subfield PeerHigh { get; } = OxmField.Registers[12][0, 15];

    /// <summary>reg12[16..31]: the host port that a pod has dialled. On the userspace datapath, a datagram's later fragments have only this.</summary>
    public static Subfield DialledPort { get; } = OxmField.Registers[12][16, 31];

    /// <summary>reg13[0..7]: the protocol of <see cref="DialledPort"/>. Later fragments of IPv6 have no protocol either.</summary>
    public static Subfield DialledProtocol { get; } = OxmField.Registers[13][0, 7];

    /// <summary>reg9: the number of the client's session affinity endpoint. For a client without one, it holds the two fields below.</summary>
    public static Subfield AffinityEndpoint { get; } = OxmField.Registers[9].All;

    /// <summary>reg9[0..15]: the value that a group hashes together with the address of a client that has no affinity.</summary>
    public static Subfield AffinitySeed { get; } = OxmField.Registers[9][0, 15];

    /// <summary>reg9[16]: <see cref="AffinitySeed"/> is in use already. Otherwise it is the next one, and this packet makes it the current one.</summary>
    public static Subfield IsCurrentSeed { get; } = OxmField.Registers[9][16, 16];

    /// <summary>The highest bit of <see cref="AffinityEndpoint"/>, which is set in every endpoint number.</summary>
    public static Subfield HasAffinity { get; } = OxmField.Registers[9][31, 31];

    /// <summary>ct_mark[1]: the connection is to a Service. Replies pass through <see cref="ServiceZone"/>, which reverses the DNAT.</summary>
    public static Subfield CtToService { get; } = OxmField.CtMark[1, 1];

    /// <summary>ct_mark[2]: SNAT was applied. With <see cref="CtToService"/>, replies pass through <see cref="MasqueradeZone"/> first.</summary>
    public static Subfield CtMasqueraded { get; } = OxmField.CtMark[2, 2];

    /// <summary>ct_mark[0..1]: <c>ConntrackLayout.FromGateway</c> and <see cref="CtToService"/>, which a commit writes at once.</summary>
    public static Subfield CtFromGatewayAndToService { get; } = OxmField.CtMark[0, 1];

    /// <summary>ct_mark[1..2]: <see cref="CtToService"/> and <see cref="CtMasqueraded"/>, to match both at once.</summary>
    public static Subfield CtToServiceAndMasqueraded { get; } = OxmField.CtMark[1, 2];

    /// <summary>ct_mark[4]: a peer relays the connection, and <see cref="CtEntryNode"/> names it.</summary>
    public static Subfield CtRelayed { get; } = OxmField.CtMark[4, 4];

    /// <summary>ct_mark[5]: as <see cref="Remapped"/>.</summary>
    public static Subfield CtRemapped { get; } = OxmField.CtMark[5, 5];

    /// <summary>ct_mark[6]: as <see cref="Refused"/>.</summary>
    public static Subfield CtRefused { get; } = OxmField.CtMark[6, 6];

    /// <summary>ct_mark[0..6]: all bits that decide the path of replies, which the commit of an external client's connection writes at once.</summary>
    public static Subfield CtReplyPath { get; } = OxmField.CtMark[0, 6];

    /// <summary>ct_label[64..111]: the number of the peer that relays the connection.</summary>
    public static Subfield CtEntryNode { get; } = OxmField.CtLabel[64, 111];

    public IEnumerable<FeatureTable> Tables =>
    [
        new(NodePortTable, "NodePort"), new(HostPortTable, "HostPort"), new(RelaySourceTable, "RelaySource"), new(RelayReplyTable, "RelayReply"),

        new(SourcePortTable, "SourcePort"),
        new(ConntrackTable, "ServiceConntrack"),
        new(AffinityTable, "ServiceAffinity", IsMonitored: false),
        new(LoadBalanceTable, "ServiceLoadBalance"),
        new(EndpointDnatTable, "EndpointDnat"),
        new(EndpointConntrackTable, "EndpointConntrack"),
        new(SourceTable, "ServiceSource"),
    ];
}
