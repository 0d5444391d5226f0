using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.VirtualIps;

internal sealed class VirtualIpEvents : FeatureEvents
{
    public override IEnumerable<(string Manifest, JsonTypeInfo Json)> Snapshots =>
        [VirtualIpStreams.Addresses.Stored, VirtualIpStreams.AddressAssignments.Stored];

    public override void AddClusterEvents(EventCatalog.Builder events) => events
        .Add("address-pool-set/1", VirtualIpEventJson.Default.AddressPoolSet, level: 2)
        .Add("address-pool-removed/1", VirtualIpEventJson.Default.AddressPoolRemoved, level: 2)
        .Add("address-given/1", VirtualIpEventJson.Default.AddressGiven, level: 2)
        .Add("address-returned/1", VirtualIpEventJson.Default.AddressReturned, level: 2)
        .Add("addresses-rested/1", VirtualIpEventJson.Default.AddressesRested, level: 2)
        .Add("address-nodes-changed/1", VirtualIpEventJson.Default.AddressNodesChanged, level: 2)
        .Add("address-node-failed/1", VirtualIpEventJson.Default.AddressNodeFailed, level: 2)
        .Add("address-node-returned/1", VirtualIpEventJson.Default.AddressNodeReturned, level: 2)
        .Add("addresses-placed/1", VirtualIpEventJson.Default.AddressesAssigned, level: 2)
        .Add("addresses-left/1", VirtualIpEventJson.Default.AddressesLeft, level: 2);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ClusterAddressEvent.AddressPoolSet))]
[JsonSerializable(typeof(ClusterAddressEvent.AddressPoolRemoved))]
[JsonSerializable(typeof(ClusterAddressEvent.AddressGiven))]
[JsonSerializable(typeof(ClusterAddressEvent.AddressReturned))]
[JsonSerializable(typeof(ClusterAddressEvent.AddressesRested))]
[JsonSerializable(typeof(AssignmentEvent.AddressNodesChanged))]
[JsonSerializable(typeof(AssignmentEvent.AddressNodeFailed))]
[JsonSerializable(typeof(AssignmentEvent.AddressNodeReturned))]
[JsonSerializable(typeof(AssignmentEvent.AddressesAssigned))]
[JsonSerializable(typeof(AssignmentEvent.AddressesLeft))]
internal sealed partial class VirtualIpEventJson : JsonSerializerContext;
