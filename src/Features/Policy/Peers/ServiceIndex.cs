using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A Service's address and port, with the endpoints that policies must know.</summary>
/// <param name="List">The set that has the Service: <see cref="PeerSelector.NonPodServices"/> or <see cref="PeerSelector.LoadBalancers"/>.</param>
internal sealed record ServiceEndpoints(PeerSelector List, PolicyPeer Service, ImmutableArray<PolicyPeer> Endpoints);

/// <summary>A change of a <see cref="ServiceEndpoints"/>.</summary>
internal readonly record struct ServiceChange(PeerSelector List, PolicyPeer Service, ImmutableArray<PolicyPeer> Old, ImmutableArray<PolicyPeer> New);

/// <summary>Joins Services and EndpointSlices, which arrive in any order. Each setter returns the resulting changes.</summary>
/// <remarks>
/// For a ClusterIP, only endpoints outside the pod network are indexed. For a LoadBalancer IP all are, because kube-proxy masquerades clients.
/// </remarks>
internal sealed class ServiceIndex
{
    private readonly Dictionary<(string Namespace, string Name), Entry> _services = [];
    private readonly Dictionary<(string Namespace, string Slice), string> _serviceBySlice = [];
    private readonly HashSet<Entry> _withEndpoints = [];
    private ImmutableArray<Cidr> _clusterCidrs = [];

    /// <summary>All Service ports that have indexed endpoints.</summary>
    public IEnumerable<ServiceEndpoints> All => _withEndpoints.SelectMany(entry => entry.Joined);

    /// <summary>Sets the ranges of the pod network.</summary>
    public IReadOnlyList<ServiceChange> SetClusterCidrs(ImmutableArray<Cidr> cidrs)
    {
        if (cidrs.SequenceEqual(_clusterCidrs))
            return [];
        _clusterCidrs = cidrs;
        return [.. _services.Keys.ToArray().SelectMany(key => Change(key.Namespace, key.Name, _ => { }))];
    }

    /// <param name="ports">Null if the Service was deleted or has no address.</param>
    public IReadOnlyList<ServiceChange> SetService(string ns, string name, ServicePorts? ports) => Change(ns, name, entry => entry.Ports = ports);

    /// <param name="endpoints">Null if the slice was deleted or is empty.</param>
    public IReadOnlyList<ServiceChange> SetSlice(string ns, string slice, SliceEndpoints? endpoints)
    {
        IReadOnlyList<ServiceChange> removals = [];
        if (_serviceBySlice.Remove((ns, slice), out var before) && before != endpoints?.Service)
            removals = Change(ns, before, entry => entry.Slices = entry.Slices.Remove(slice));
        if (endpoints is null)
            return removals;
        _serviceBySlice[(ns, slice)] = endpoints.Service;
        return [.. removals, .. Change(ns, endpoints.Service, entry => entry.Slices = entry.Slices.SetItem(slice, endpoints))];
    }

    private IReadOnlyList<ServiceChange> Change(string ns, string name, Action<Entry> change)
    {
        if (!_services.TryGetValue((ns, name), out var entry))
            _services[(ns, name)] = entry = new Entry();
        change(entry);
        var (old, @new) = (entry.Joined, entry.Join(_clusterCidrs));
        entry.Joined = @new;
        if (@new.IsEmpty)
            _withEndpoints.Remove(entry);
        else
            _withEndpoints.Add(entry);
        if (entry is { Ports: null, Slices.IsEmpty: true })
            _services.Remove((ns, name));
        return
        [
            .. from port in old.Concat(@new).DistinctBy(o => (o.List, o.Service))
               let oldEndpoints = EndpointsIn(old, port)
               let newEndpoints = EndpointsIn(@new, port)
               where !oldEndpoints.SequenceEqual(newEndpoints)
               select new ServiceChange(port.List, port.Service, oldEndpoints, newEndpoints),
        ];
    }

    private static ImmutableArray<PolicyPeer> EndpointsIn(ImmutableArray<ServiceEndpoints> joined, ServiceEndpoints port) =>
        joined.FirstOrDefault(o => o.Service == port.Service && o.List == port.List)?.Endpoints ?? [];

    private sealed class Entry
    {
        private static readonly ImmutableSortedDictionary<string, SliceEndpoints> None =
            ImmutableSortedDictionary.Create<string, SliceEndpoints>(StringComparer.Ordinal);

        /// <summary>Null: no such Service has been seen, or it has no address.</summary>
        public ServicePorts? Ports { get; set; }

        public ImmutableSortedDictionary<string, SliceEndpoints> Slices { get; set; } = None;

        public ImmutableArray<ServiceEndpoints> Joined { get; set; } = [];

        public ImmutableArray<ServiceEndpoints> Join(ImmutableArray<Cidr> clusterCidrs) => Ports is null || Slices.IsEmpty ? []
            : [.. Join(PeerSelector.NonPodServices, Ports.Addresses, clusterCidrs), .. Join(PeerSelector.LoadBalancers, Ports.LoadBalancerIps, [])];

        private IEnumerable<ServiceEndpoints> Join(PeerSelector list, ImmutableArray<IpAddress> addresses, ImmutableArray<Cidr> excluded) =>
            from address in addresses
            from port in Ports!.Ports
            let endpoints = EndpointsOf(address, port, excluded)
            where !endpoints.IsEmpty
            select new ServiceEndpoints(list, new PolicyPeer(new Cidr(address, address.Width), port.Port), endpoints);

        /// <summary>An endpoint belongs to the port of the same name and protocol, and to the address of the same family.</summary>
        private ImmutableArray<PolicyPeer> EndpointsOf(IpAddress address, NamedPort port, ImmutableArray<Cidr> excluded) =>
        [
            .. (from slice in Slices.Values
                from slicePort in slice.Ports
                where slicePort.Name == port.Name && slicePort.Port.Protocol == port.Port.Protocol
                from endpoint in slice.Addresses
                where endpoint.IsV6 == address.IsV6 && !excluded.Any(cidr => cidr.Contains(endpoint))
                select new PolicyPeer(new Cidr(endpoint, endpoint.Width), slicePort.Port)).Distinct().Order(),
        ];
    }
}
