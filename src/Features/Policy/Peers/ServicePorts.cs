using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A Service's own addresses, each of which has each port.</summary>
public sealed record ServicePorts(ImmutableArray<IpAddress> Addresses, ImmutableArray<NamedPort> Ports);

/// <summary>Endpoints outside of the pods' addresses, each of which has each port.</summary>
/// <param name="Service">The Service's name; its namespace is that of the EndpointSlice.</param>
/// <param name="Ports">With the names that the Service's ports have.</param>
public sealed record OutsideEndpoints(string Service, ImmutableArray<IpAddress> Addresses, ImmutableArray<NamedPort> Ports);
