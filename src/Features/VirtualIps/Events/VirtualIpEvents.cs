using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.VirtualIps;

internal sealed class VirtualIpEvents : FeatureEvents
{
    public override IEnumerable<(string Manifest, JsonTypeInfo Json)> Snapshots =>
        [VirtualIpStreams.Addresses.SnapshotFormat, VirtualIpStreams.AddressAssignments.SnapshotFormat];

    public override void AddClusterEvents(EventCatalog.Builder events) => events
        .Add("address-pool-set/1", VirtualIpEventJson.Default.AddressPoolSet, level: 2)
        .Add("address-pool-removed/1", VirtualIpEventJson.Default.AddressPoolRemoved, level: 2)
        .Add("address-given/1", VirtualIpEventJson.Default.VirtualIpAllocated, level: 2)
        .Add("address-returned/1", VirtualIpEventJson.Default.VirtualIpReleased, level: 2)
        .Add("addresses-rested/1", VirtualIpEventJson.Default.VirtualIpQuarantineEnded, level: 2)
        .Add("address-nodes-changed/1", VirtualIpEventJson.Default.AddressNodesChanged, level: 2)
        .Add("address-node-failed/1", VirtualIpEventJson.Default.AddressNodeFailed, level: 2)
        .Add("address-node-returned/1", VirtualIpEventJson.Default.AddressNodeRecovered, level: 2)
        .Add("addresses-placed/1", VirtualIpEventJson.Default.AddressesAssigned, level: 2)
        .Add("addresses-left/1", VirtualIpEventJson.Default.AssignmentsRemoved, level: 2);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(ClusterAddressEvent.AddressPoolSet))]
[JsonSerializable(typeof(ClusterAddressEvent.AddressPoolRemoved))]
[JsonSerializable(typeof(ClusterAddressEvent.VirtualIpAllocated))]
[JsonSerializable(typeof(ClusterAddressEvent.VirtualIpReleased))]
[JsonSerializable(typeof(ClusterAddressEvent.VirtualIpQuarantineEnded))]
[JsonSerializable(typeof(AssignmentEvent.AddressNodesChanged))]
[JsonSerializable(typeof(AssignmentEvent.AddressNodeFailed))]
[JsonSerializable(typeof(AssignmentEvent.AddressNodeRecovered))]
[JsonSerializable(typeof(AssignmentEvent.AddressesAssigned))]
[JsonSerializable(typeof(AssignmentEvent.AssignmentsRemoved))]
internal sealed partial class VirtualIpEventJson : JsonSerializerContext;
