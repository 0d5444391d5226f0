using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A Service's ClusterIPs and ports. Every port applies to every address.</summary>
public sealed record ServicePorts(ImmutableArray<IpAddress> Addresses, ImmutableArray<NamedPort> Ports);

/// <summary>Endpoints outside the pod network. Every port applies to every address.</summary>
/// <param name="Service">The Service's name; its namespace is that of the EndpointSlice.</param>
/// <param name="Ports">Named like the Service's ports.</param>
public sealed record OutsideEndpoints(string Service, ImmutableArray<IpAddress> Addresses, ImmutableArray<NamedPort> Ports);
