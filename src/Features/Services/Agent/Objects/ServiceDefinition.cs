using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Services.Agent;

/// <summary>A parsed and validated Service that nodes serve. Invalid fields are listed in <see cref="Problems"/>, and all others apply.</summary>
/// <param name="Created">If two Services claim the same external address and port, the older one wins.</param>
/// <param name="Addresses">The Service's distinct addresses of both IP families; the ClusterIPs first, at most one of each family.</param>
/// <param name="Ports">No two have the same protocol and port, the same protocol and name, or the same protocol and node port.</param>
public sealed record ServiceDefinition(DateTimeOffset Created, ImmutableArray<ServiceAddress> Addresses, ImmutableArray<PortDefinition> Ports)
{
    /// <summary>As <see cref="ServiceFrontend.AffinitySeconds"/>.</summary>
    public int AffinitySeconds { get; init; }

    public TrafficPolicy InternalPolicy { get; init; }

    public TrafficPolicy ExternalPolicy { get; init; }

    /// <summary>The loadBalancerSourceRanges of both IP families; null admits all clients.</summary>
    public ImmutableArray<Cidr>? SourceRanges { get; init; }

    public ushort HealthCheckNodePort { get; init; }

    public ImmutableArray<ServiceProblem> Problems { get; init; } = [];
}

/// <param name="Name">The name by which EndpointSlices refer to the port; may be empty.</param>
/// <param name="Protocol">The IP protocol.</param>
/// <param name="NodePort">0: none.</param>
public readonly record struct PortDefinition(string Name, byte Protocol, ushort Port, ushort NodePort = 0);

/// <summary>A field of a Service or one of its EndpointSlices that is invalid or not supported.</summary>
/// <param name="Field">The field's path: <c>spec.ports[1].port</c>, <c>EndpointSlice web-5xq2r, endpoints[3].addresses[0]</c>.</param>
/// <param name="Value">The value in the object, truncated if it is long; empty if it is missing.</param>
/// <param name="Message">What is wrong with it, what that means, and what to write instead.</param>
public sealed record ServiceProblem(string Field, string Value, string Message)
{
    public override string ToString() => Value.Length == 0 ? $"{Field} is missing: {Message}" : $"{Field} is {Value}: {Message}";
}
