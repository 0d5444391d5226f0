using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A pod's port on a bridge that is not Fabric's. Open vSwitch itself switches there, by VLANs and learned addresses.</summary>
/// <param name="Database">OVSDB's endpoint, as in ovsdb(7); empty: the agent's own Open vSwitch.</param>
/// <param name="IsUserspace">Whether the bridge had the datapath <c>netdev</c> when the pod was attached.</param>
/// <param name="VlanMode">The columns <c>vlan_mode</c>, <c>tag</c>, <c>trunks</c> and <c>cvlans</c> of the table Port (ovs-vswitchd.conf.db(5)).</param>
/// <param name="Trunks">In order. For the mode <c>dot1q-tunnel</c> they are the customer's VLANs.</param>
/// <param name="OfPortRequest">The port number that the configuration asks for; null: Open vSwitch chooses.</param>
/// <param name="InterfaceType">The column <c>type</c> of the table Interface.</param>
/// <param name="LogicalPort">The OVN port that the interface is bound to (<c>external_ids:iface-id</c>); null without OVN.</param>
/// <param name="PodUid">Empty if the runtime did not name the pod.</param>
/// <param name="UpWithinMs">How long the link may take to come up in Open vSwitch.</param>
/// <param name="Mirrors">The port's parts in mirrors; null if it never had any.</param>
/// <param name="Function">The pod's interface, if the port's device is its representor; null for a veth pair.</param>
public sealed record UserBridgePort(
    string Database,
    [property: Redact(Sensitive.Identifier)] string Bridge,
    bool IsUserspace,
    [property: Redact(Sensitive.Identifier)] string VlanMode,
    int? Tag,
    ImmutableArray<int> Trunks,
    int? OfPortRequest,
    [property: Redact(Sensitive.Identifier)] string InterfaceType,
    string? LogicalPort,
    [property: Redact(Sensitive.Uid)] string PodUid,
    int UpWithinMs,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<MirrorUse>? Mirrors = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] VirtualFunction? Function = null)
{
    /// <summary>The <c>type</c> of the CNI configurations that ask for such ports.</summary>
    public const string PluginType = "ovs";

    /// <summary>
    /// What <see cref="PortEvent.AttachmentRequested.Virtual"/> has for these ports. It is the name of no virtual network, so a release that does not
    /// know user bridges takes the port for one of a network that the node has left, and makes no flows for it.
    /// </summary>
    public static VirtualAttachment Elsewhere { get; } = new(new NetworkName("user-bridge.fabric.cni.dev"), []);

    /// <summary>What <see cref="PortEvent.AttachmentReady.OfPort"/> has, which can't hold the numbers that Open vSwitch chooses.</summary>
    public static OfPort NoOfPort { get; } = new(OfPort.Max);

    /// <summary>How policies name the network of such ports, apart from virtual networks.</summary>
    /// <param name="configuration">The CNI configuration's <c>name</c>.</param>
    public static NetworkName PolicyNetwork(NetworkName configuration)
    {
        const string prefix = "ovs.";
        // A name has at most 255 characters.
        return new NetworkName(prefix + configuration.Value[..Math.Min(configuration.Value.Length, 255 - prefix.Length)]);
    }

    /// <summary>The VLANs in words, as in <c>VLAN 100</c> or <c>VLANs 42,1000-1010, native 7</c>.</summary>
    [JsonIgnore]
    public string Vlans
    {
        get
        {
            if (VlanMode == "access")
                return $"VLAN {Tag}";
            var trunks = Trunks.IsEmpty ? "all VLANs" : $"VLANs {Ranges(Trunks)}";
            return VlanMode switch
            {
                "native-untagged" => $"{trunks}, native {Tag} untagged",
                "native-tagged" => $"{trunks}, native {Tag} tagged",
                "dot1q-tunnel" => $"{trunks} inside VLAN {Tag}",
                _ => trunks,
            };
        }
    }

    // An ImmutableArray compares by reference, and this is a value.
    public bool Equals(UserBridgePort? other) => other is not null
        && (Database, Bridge, IsUserspace, VlanMode, Tag) == (other.Database, other.Bridge, other.IsUserspace, other.VlanMode, other.Tag)
        && (OfPortRequest, InterfaceType, LogicalPort, PodUid) == (other.OfPortRequest, other.InterfaceType, other.LogicalPort, other.PodUid)
        && (UpWithinMs, Function) == (other.UpWithinMs, other.Function)
        && Trunks.SequenceEqual(other.Trunks) && (Mirrors ?? []).SequenceEqual(other.Mirrors ?? []);

    public override int GetHashCode() => HashCode.Combine(Database, Bridge, VlanMode, Tag, Trunks.Length);

    /// <summary>Numbers in order as <c>42,1000-1010</c>.</summary>
    public static string Ranges(ImmutableArray<int> numbers)
    {
        var parts = new List<string>();
        for (var first = 0; first < numbers.Length;)
        {
            var last = first;
            while (last + 1 < numbers.Length && numbers[last + 1] == numbers[last] + 1)
                last++;
            parts.Add(string.Create(CultureInfo.InvariantCulture, $"{numbers[first]}{(last > first ? $"-{numbers[last]}" : "")}"));
            first = last + 1;
        }
        return string.Join(',', parts);
    }
}
