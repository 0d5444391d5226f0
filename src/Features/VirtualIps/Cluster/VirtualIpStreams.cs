using System.Text.Json.Serialization;
using Fabric.Cluster;

namespace Fabric.VirtualIps;

/// <summary>The virtual IP streams, whose full history is in each node's journal.</summary>
public static class VirtualIpStreams
{
    public static FollowedStream<ClusterAddresses.State> Addresses { get; } =
        new("addresses", new ClusterAddresses(), VirtualIpStateJson.Default.FollowedAddresses, s => s.Allocations.Count + s.Quarantined.Count);

    public static FollowedStream<AddressAssignments.State> AddressAssignments { get; } =
        new("address-places", new AddressAssignments(), VirtualIpStateJson.Default.FollowedAssignments, s => s.ByAddress.Count + s.Nodes.Count);
}

[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = false)]
[JsonSerializable(typeof(ClusterAddresses.State), TypeInfoPropertyName = "ClusterAddressesState")]
[JsonSerializable(typeof(AddressAssignments.State), TypeInfoPropertyName = "AssignmentsState")]
[JsonSerializable(typeof(KnownAssignments))]
[JsonSerializable(typeof(FollowedState<ClusterAddresses.State>), TypeInfoPropertyName = "FollowedAddresses")]
[JsonSerializable(typeof(FollowedState<AddressAssignments.State>), TypeInfoPropertyName = "FollowedAssignments")]
internal sealed partial class VirtualIpStateJson : JsonSerializerContext;
