using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>An EndpointSlice as one node sees it: only the serving endpoints, each of which listens on all the ports.</summary>
/// <param name="Service">The Service's name; its namespace is the EndpointSlice's.</param>
/// <param name="Endpoints">All of one family.</param>
public sealed record SliceDefinition(string Service, bool IsV6, ImmutableArray<PortDefinition> Ports, ImmutableArray<EndpointDefinition> Endpoints)
{
    public ImmutableArray<ServiceProblem> Problems { get; init; } = [];
}

public readonly record struct EndpointDefinition(IpAddress Address, EndpointTraits Traits);
