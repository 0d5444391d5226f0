using System.Collections.Immutable;
using Fabric.Kubernetes.Pods;
using Fabric.Messages;

namespace Fabric.Policy;

/// <summary>A Service's address and port, with its endpoints outside the pod network.</summary>
internal sealed record ServiceEndpoints(PolicyPeer Service, ImmutableArray<PolicyPeer> Endpoints);

/// <param name="Service">Its address and port.</param>
/// <param name="Old">Its previous endpoints outside the pod network.</param>
internal readonly record struct ServiceChange(PolicyPeer Service, ImmutableArray<PolicyPeer> Old, ImmutableArray<PolicyPeer> New);

/// <summary>Determines which Services have endpoints outside the pod network.</summary>
/// <remarks>A Service and its EndpointSlices arrive in any order, so the index keeps all Services, but only the slices with such endpoints.</remarks>
internal sealed class ServiceIndex
{
    private readonly Dictionary<(string Namespace, string Name), Entry> _services = [];
    private readonly Dictionary<(string Namespace, string Slice), string> _sliceOf = [];
    private readonly HashSet<Entry> _outside = [];

    /// <summary>All ports that have such endpoints.</summary>
    public IEnumerable<ServiceEndpoints> Outside => _outside.SelectMany(entry => entry.Outside);

    /// <param name="ports">Null if the Service was deleted or has no address.</param>
    /// <returns>The resulting changes.</returns>
    public IReadOnlyList<ServiceChange> SetService(string ns, string name, ServicePorts? ports) =>
        Change(ns, name, entry => entry.Ports = ports);

    /// <param name="endpoints">Null if the slice was deleted or has no endpoints outside the pod network.</param>
    /// <returns><inheritdoc cref="SetService" path="/returns"/></returns>
    public IReadOnlyList<ServiceChange> SetSlice(string ns, string slice, OutsideEndpoints? endpoints)
    {
        IReadOnlyList<ServiceChange> left = [];
        if (_sliceOf.Remove((ns, slice), out var before) && before != endpoints?.Service)
            left = Change(ns, before, entry => entry.Slices = entry.Slices.Remove(slice));
        if (endpoints is null)
            return left;
        _sliceOf[(ns, slice)] = endpoints.Service;
        return [.. left, .. Change(ns, endpoints.Service, entry => entry.Slices = entry.Slices.SetItem(slice, endpoints))];
    }

    private IReadOnlyList<ServiceChange> Change(string ns, string name, Action<Entry> change)
    {
        if (!_services.TryGetValue((ns, name), out var entry))
            _services[(ns, name)] = entry = new Entry();
        change(entry);
        var (old, @new) = (entry.Outside, entry.Join());
        entry.Outside = @new;
        if (@new.IsEmpty)
            _outside.Remove(entry);
        else
            _outside.Add(entry);
        if (entry is { Ports: null, Slices.IsEmpty: true })
            _services.Remove((ns, name));
        return
        [
            .. from service in old.Concat(@new).Select(o => o.Service).Distinct()
               let were = EndpointsIn(old, service)
               let are = EndpointsIn(@new, service)
               where !were.SequenceEqual(are)
               select new ServiceChange(service, were, are),
        ];
    }

    private static ImmutableArray<PolicyPeer> EndpointsIn(ImmutableArray<ServiceEndpoints> outside, PolicyPeer service) =>
        outside.FirstOrDefault(o => o.Service == service)?.Endpoints ?? [];

    private sealed class Entry
    {
        /// <summary>Null: no such Service has been seen, or it has no address.</summary>
        public ServicePorts? Ports { get; set; }

        public ImmutableSortedDictionary<string, OutsideEndpoints> Slices { get; set; } = None;

        public ImmutableArray<ServiceEndpoints> Outside { get; set; } = [];

        private static readonly ImmutableSortedDictionary<string, OutsideEndpoints> None =
            ImmutableSortedDictionary.Create<string, OutsideEndpoints>(StringComparer.Ordinal);

        /// <summary>An endpoint belongs to the port of the same name and protocol, and to the address of the same family.</summary>
        public ImmutableArray<ServiceEndpoints> Join() => Ports is null || Slices.IsEmpty ? [] :
        [
            .. from address in Ports.Addresses
               from port in Ports.Ports
               let endpoints = EndpointsOf(address, port)
               where !endpoints.IsEmpty
               select new ServiceEndpoints(new PolicyPeer(new Cidr(address, address.Width), port.Port), endpoints),
        ];

        private ImmutableArray<PolicyPeer> EndpointsOf(IpAddress address, NamedPort port) =>
        [
            .. (from slice in Slices.Values
                from own in slice.Ports
                where own.Name == port.Name && own.Port.Protocol == port.Port.Protocol
                from endpoint in slice.Addresses
                where endpoint.IsV6 == address.IsV6
                select new PolicyPeer(new Cidr(endpoint, endpoint.Width), own.Port)).Distinct().Order(),
        ];
    }
}
