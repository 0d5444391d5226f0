using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>Some endpoints of a Service as one node sees them: those that serve, each at each of the ports.</summary>
/// <param name="Service">The Service's name; its namespace is the EndpointSlice's.</param>
/// <param name="Endpoints">All of one family.</param>
public sealed record SliceDefinition(string Service, bool IsV6, ImmutableArray<PortDefinition> Ports, ImmutableArray<EndpointDefinition> Endpoints)
{
    public ImmutableArray<ServiceProblem> Problems { get; init; } = [];
}

public readonly record struct EndpointDefinition(IpAddress Address, EndpointTraits Traits);

/// <summary>What a node must know of an endpoint to choose. One that is in several EndpointSlices has the traits with the greatest value.</summary>
[Flags]
public enum EndpointTraits : byte
{
    /// <summary>It is not ready, and serves while it terminates.</summary>
    None = 0,

    /// <summary>Its hints name zones, this node's among them or not.</summary>
    HasZones = 1,

    /// <summary>Clients in this node's zone had best use it.</summary>
    IsForZone = 2,

    HasNodes = 4,

    IsForNode = 8,

    /// <summary>It is on this node.</summary>
    IsHere = 16,

    IsReady = 32,
}
