using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Fabric.Messages;

namespace Fabric.VirtualIps;

internal sealed class VirtualIpEvents : FeatureEvents
{
    public override IEnumerable<(string Manifest, JsonTypeInfo Json)> Snapshots =>
        [VirtualIpStreams.Addresses.SnapshotFormat, VirtualIpStreams.AddressAssignments.SnapshotFormat];

    public override void AddClusterEvents(EventCatalog.Builder events) => events
        .Add("address-pool-set/1", VirtualIpEventJson.Default.AddressPoolSet)
        .Add("address-pool-removed/1", VirtualIpEventJson.Default.AddressPoolRemoved)
        .Add("address-given/1", VirtualIpEventJson.Default.VirtualIpAllocated)
        .Add("address-returned/1", VirtualIpEventJson.Default.VirtualIpReleased)
        .Add("addresses-rested/1", VirtualIpEventJson.Default.VirtualIpQuarantineEnded)
        .Add("address-nodes-changed/1", VirtualIpEventJson.Default.AddressNodesChanged)
        .Add("address-node-failed/1", VirtualIpEventJson.Default.AddressNodeFailed)
        .Add("address-node-returned/1", VirtualIpEventJson.Default.AddressNodeRecovered)
        .Add("addresses-placed/1", VirtualIpEventJson.Default.AddressesAssigned)
        .Add("addresses-left/1", VirtualIpEventJson.Default.AssignmentsRemoved);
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
