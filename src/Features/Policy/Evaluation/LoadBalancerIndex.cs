using System.Collections.Immutable;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>The cluster's LoadBalancer IPs and their endpoints, as a node's policies know them.</summary>
/// <remarks>Rules are evaluated after DNAT, so a domain name that resolves to a LoadBalancer IP must also match that Service's endpoints.</remarks>
public sealed class LoadBalancerIndex
{
    private const int MaxFormerEndpoints = 32;

    private readonly ImmutableArray<LoadBalancerPort> _ports;
    private readonly HashSet<IpAddress> _addresses;
    private ILookup<PolicyPeer, PolicyPeer>? _byEndpoint;

    private LoadBalancerIndex(ImmutableArray<LoadBalancerPort> ports) => (_ports, _addresses) = (ports, [.. ports.Select(port => port.Service.Block.Network)]);

    public static LoadBalancerIndex Empty { get; } = new([]);

    public ImmutableArray<LoadBalancerPort> Ports => _ports;

    /// <summary>The index for a state; this one if it has the same content.</summary>
    public LoadBalancerIndex Update(PolicyState state)
    {
        var previous = _ports.ToDictionary(port => port.Service);
        ImmutableArray<LoadBalancerPort> ports =
        [
            .. from service in state.Sets.GetValueOrDefault(ServiceSets.LoadBalancers, [])
               select WithEndpoints(previous.GetValueOrDefault(service) ?? new LoadBalancerPort(service, [], []), ServiceEvaluator.EndpointsIn(state, service)),
        ];
        return ports.SequenceEqual(_ports) ? this : new LoadBalancerIndex(ports);
    }

    public bool Contains(IpAddress address) => _addresses.Contains(address);

    /// <summary>The connections to LoadBalancer IPs that may be translated to the given connection.</summary>
    public IEnumerable<ConnectionTuple> OriginsOf(ConnectionTuple connection)
    {
        if (_ports.IsEmpty || connection.Port == 0)
            return [];
        _byEndpoint ??= _ports.SelectMany(port => port.Endpoints, (port, endpoint) => (port.Service, endpoint)).ToLookup(p => p.endpoint, p => p.Service);
        return _byEndpoint[ServiceEvaluator.TargetOf(connection)].Select(service => ServiceEvaluator.ConnectionTo(connection.Source, service));
    }

    private static LoadBalancerPort WithEndpoints(LoadBalancerPort port, ImmutableSortedSet<PolicyPeer> endpoints) =>
        ReferenceEquals(port.Endpoints, endpoints) ? port
        : new LoadBalancerPort(port.Service, endpoints, [.. port.Endpoints.Concat(port.FormerEndpoints).Except(endpoints).Take(MaxFormerEndpoints)]);
}

/// <param name="Service">A LoadBalancer IP and port.</param>
/// <param name="FormerEndpoints">The endpoints that left most recently. A Service proxy keeps their connections.</param>
public sealed record LoadBalancerPort(PolicyPeer Service, ImmutableSortedSet<PolicyPeer> Endpoints, ImmutableArray<PolicyPeer> FormerEndpoints);
