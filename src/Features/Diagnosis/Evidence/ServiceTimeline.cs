using System.Collections.Immutable;
using System.Text.Json.Serialization;
using Fabric.FlowRecords;
using Fabric.Messages;
using Fabric.Services;

namespace Fabric.Diagnosis;

/// <summary>A Service and its endpoints over a time range.</summary>
/// <param name="RecordedSince">Null if the node records no Services.</param>
/// <param name="Versions">Oldest first; empty if there was no such Service.</param>
/// <param name="Suggestions">Suggestions if the Service was not found: the namespace's other Services, and those with the same name elsewhere.</param>
public sealed record ServiceTimeline(DateTimeOffset? RecordedSince, ImmutableArray<ServiceVersion> Versions, ImmutableArray<EndpointPeriod> Endpoints,
    ImmutableArray<ObjectChange> Changes, [property: JsonPropertyName("others")] ImmutableArray<string> Suggestions)
{
    /// <summary>Whether a flow's client asked for this Service, other than by a node port. Services may share a LoadBalancer IP.</summary>
    public bool IsAddressedBy(TrafficFlow flow) => Versions.Any(version => flow.Service switch
    {
        { Name: { } name } when name != version.Service.Key => false,
        { Address: null } => true,
        _ => version.Service.Addresses.Any(frontend => frontend.Address == flow.RequestedAddress),
    });
}

public sealed record ServiceVersion(Period Period, ServiceRecord Service);

/// <param name="Port">Null if its EndpointSlice has no port.</param>
public sealed record EndpointPeriod(Period Period, IpAddress Address, EndpointState State, PortRecord? Port, TopologyHints? Hints = null);

/// <summary>The nodes that record Services. In a large cluster they are few, because each journals all EndpointSlices.</summary>
public static class ServiceRecorders
{
    /// <summary>Beyond this number of nodes, only the first <see cref="MaxRecorders"/> by name record them.</summary>
    public const int SmallClusterMaxNodes = 100, MaxRecorders = 5;
}
