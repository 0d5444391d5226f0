using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Serialization;

namespace Fabric.Messages;

/// <summary>A pod's port on a user-managed bridge, where Open vSwitch acts as a VLAN-aware learning switch.</summary>
/// <param name="Database">OVSDB's endpoint, as in ovsdb(7); empty: the agent's own Open vSwitch.</param>
/// <param name="IsUserspace">Whether the bridge had the datapath <c>netdev</c> when the pod was attached.</param>
/// <param name="VlanMode">The columns <c>vlan_mode</c>, <c>tag</c>, <c>trunks</c> and <c>cvlans</c> of the table Port (ovs-vswitchd.conf.db(5)).</param>
/// <param name="Trunks">Sorted. In the mode <c>dot1q-tunnel</c>, these are the customer VLANs.</param>
/// <param name="OfPortRequest">The port number that the configuration asks for; null: Open vSwitch chooses.</param>
/// <param name="InterfaceType">The column <c>type</c> of the table Interface.</param>
/// <param name="LogicalPort">The OVN port that the interface is bound to (<c>external_ids:iface-id</c>); null without OVN.</param>
/// <param name="PodUid">Empty if the runtime did not name the pod.</param>
/// <param name="LinkUpTimeoutMs">How long the link may take to come up in Open vSwitch.</param>
/// <param name="Mirrors">The port's roles in port mirrors; null if it never had any.</param>
/// <param name="Function">The pod's SR-IOV virtual function, whose representor is the port's device; null for a veth pair.</param>
public sealed record UserBridgePort(
    string Database,
    [property: Redact(Sensitive.Name)] string Bridge,
    bool IsUserspace,
    [property: Redact(Sensitive.Identifier)] string VlanMode,
    int? Tag,
    ImmutableArray<int> Trunks,
    int? OfPortRequest,
    [property: Redact(Sensitive.Identifier)] string InterfaceType,
    string? LogicalPort,
    [property: Redact(Sensitive.Uid)] string PodUid,
    [property: JsonPropertyName("upWithinMs")] int LinkUpTimeoutMs,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] ImmutableArray<PortMirrorRole>? Mirrors = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] VirtualFunction? Function = null)
{
    /// <summary>The <c>type</c> of the CNI configurations that ask for such ports.</summary>
    public const string PluginType = "ovs";

    /// <summary>
    /// The placeholder in <see cref="PortEvent.AttachmentRequested.Virtual"/> for these ports. No virtual network has this name, so a release without
    /// user-managed bridges assumes that the node has left the network, and installs no flows for the port.
    /// </summary>
    public static VirtualAttachment PlaceholderNetwork { get; } = new(new NetworkName("user-bridge.fabric.cni.dev"), []);

    /// <summary>The placeholder in <see cref="PortEvent.AttachmentReady.OfPort"/>, whose range excludes the numbers that Open vSwitch assigns.</summary>
    public static OfPort NoOfPort { get; } = new(OfPort.Max);

    /// <summary>The network name that policies use for these ports. It is distinct from those of virtual networks.</summary>
    /// <param name="configuration">The CNI configuration's <c>name</c>.</param>
    public static NetworkName PolicyNetwork(NetworkName configuration)
    {
        // A name has at most 255 characters.
        return new NetworkName(PolicyPrefix + configuration.Value[..Math.Min(configuration.Value.Length, 255 - PolicyPrefix.Length)]);
    }

    /// <summary>Whether a name is one that <see cref="PolicyNetwork"/> returns.</summary>
    public static bool IsPolicyNetwork(NetworkName network) => network.Value.StartsWith(PolicyPrefix, StringComparison.Ordinal);

    private const string PolicyPrefix = "ovs.";

    /// <summary>Describes the VLANs, as in <c>VLAN 100</c> or <c>VLANs 42,1000-1010, native 7</c>.</summary>
    [JsonIgnore]
    public string Vlans
    {
        get
        {
            if (VlanMode == "access")
                return $"VLAN {Tag}";
            var trunks = Trunks.IsEmpty ? "all VLANs" : $"VLANs {FormatRanges(Trunks)}";
            return VlanMode switch
            {
                "native-untagged" => $"{trunks}, native {Tag} untagged",
                "native-tagged" => $"{trunks}, native {Tag} tagged",
                "dot1q-tunnel" => $"{trunks} inside VLAN {Tag}",
                _ => trunks,
            };
        }
    }

    // ImmutableArray compares by reference, but this type needs value equality.
    public bool Equals(UserBridgePort? other) => other is not null
        && (Database, Bridge, IsUserspace, VlanMode, Tag) == (other.Database, other.Bridge, other.IsUserspace, other.VlanMode, other.Tag)
        && (OfPortRequest, InterfaceType, LogicalPort, PodUid) == (other.OfPortRequest, other.InterfaceType, other.LogicalPort, other.PodUid)
        && (LinkUpTimeoutMs, Function) == (other.LinkUpTimeoutMs, other.Function)
        && Trunks.SequenceEqual(other.Trunks) && (Mirrors ?? []).SequenceEqual(other.Mirrors ?? []);

    public override int GetHashCode() => HashCode.Combine(Database, Bridge, VlanMode, Tag, Trunks.Length);

    /// <summary>Formats sorted numbers as ranges: <c>42,1000-1010</c>.</summary>
    public static string FormatRanges(ImmutableArray<int> numbers)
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
